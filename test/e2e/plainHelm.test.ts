import { provesWay } from "../support/rehearsedRun";

provesWay(
  "of the plain Helm release bao, with the chart's default probe and key shares that people hold, rolled back once (hazards F24, F38, F67, F68)",
  "--keys 20 --seed plain-helm --delivery helm --release bao --probe exec --seal people:5/3 --rollback cutover --cleanup",
  [
    "clients behind the Ingress were served until the server stopped",
    "each server has the source's seal",
    "the rollback lost nothing that the file storage had",
    "the program proved by itself that nothing drifted (step zero-drift)",
    "cleanup removed the file storage that it was asked to, and left Raft's own files",
  ],
);
