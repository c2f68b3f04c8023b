// What a program of the user's own can import; index.d.ts beside it describes all of it.
const { loadBundle } = require("../components/run/bundle.cjs");

const { migrate, OpenBaoAlerts, RaftCiliumPolicy, RaftNetworkPolicy } = loadBundle(
  "library",
  "./package/library",
);

module.exports = { migrate, OpenBaoAlerts, RaftCiliumPolicy, RaftNetworkPolicy };
