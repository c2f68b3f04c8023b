// Pulumi's entry point. It loads the program from the installed package.
module.exports = require("openbao-raft-migration/program");
