// Runs a command from one file of its sources, so that `status` answers at once.
void require("../run/bundle.cjs").loadBundle("cli", "./components/cli/main").main(process.argv.slice(2));
