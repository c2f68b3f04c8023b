// Starts a CLI command.
void require("../run/loadPart.cjs").loadPart("cli").main(process.argv.slice(2));
