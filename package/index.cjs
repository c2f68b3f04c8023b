// The package's exports for a user's own Pulumi program. index.d.cts documents them.
const { loadPart } = require("../components/run/loadPart.cjs");

const { migrate, OpenBaoAlerts, RaftCiliumPolicy, RaftNetworkPolicy } = loadPart("library");

module.exports = { migrate, OpenBaoAlerts, RaftCiliumPolicy, RaftNetworkPolicy };
