import { LIGHT_LOAD } from "../../rehearsal/load/clientLoad";
import { provesWay } from "../support/rehearsedRun";

// The rollback and the second migration copy and read every secret that the client has added by then.
process.env[LIGHT_LOAD] = "1";

const LEDGER =
  "the client's secrets, policies and entities are as it wrote them, and those that it deleted stay deleted";

provesWay(
  "of the plain Helm release bao, with the chart's default probe and key shares that people hold, rolled back from stage verify with every write (hazards F24, F38, F67, F68)",
  "--keys 20 --seed plain-helm --delivery helm --release bao --probe exec --seal people:5/3 --rollback verify --way keep-writes --cleanup",
  [
    "OpenBao was available through the Ingress until the server stopped",
    "each server has the same seal as the source server",
    "the rollback (keep-writes) kept every acknowledged write",
    "every read showed the write that was acknowledged before it",
    `after the rollback, ${LEDGER}`,
    `at the end, ${LEDGER}`,
    "the comparison counted the client's deletes, and exempted no item",
    "the migration's own check found no drift (step zero-drift)",
    "the migration's own check of a sealed follower was right",
    "when a follower restarted and stayed sealed, no request failed",
    "when the leader was killed, no request failed later than 10 s after the kill",
    "when the leader was killed, every read showed the write that was acknowledged before it",
    "cleanup removed the file storage that it was asked to, and left Raft's own files",
  ],
);
