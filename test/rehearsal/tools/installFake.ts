// debian.test.ts starts this file as a separate process, so that it can end the process in the middle of an
// installation.
import { installPackages } from "../../../rehearsal/tools/debian.ts";
import { releaseOnSignal } from "../../../rehearsal/tools/releaseOnSignal.ts";

releaseOnSignal(() => undefined, Number(process.argv[2] ?? 180_000));
void installPackages(["etcd-server"], () => undefined);
