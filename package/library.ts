// The package's public API. Users' programs depend on these names and their arguments. index.d.cts declares
// the same API, and a test compares the two.
import migrate from "../index.ts";

export { migrate };
export { OpenBaoAlerts } from "../components/stages/resources/openBaoAlerts.ts";
export { RaftCiliumPolicy } from "../components/stages/resources/raftCiliumPolicy.ts";
export { RaftNetworkPolicy } from "../components/stages/resources/raftNetworkPolicy.ts";
