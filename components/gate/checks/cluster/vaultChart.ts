// What `init` and the gate say about OpenBao on HashiCorp's chart, whose pods have other paths and variables.
import { docsPath } from "../../../config/commands.ts";

export const VAULT_CHART = "HashiCorp's Vault chart, or a copy of it such as OpenBao's chart before 0.4.0";

export const SWITCH_CHART = `If the server is OpenBao, first upgrade its release to the official OpenBao chart. That keeps the data and needs one restart, but only with the values in ${docsPath("troubleshooting.md#openbao-runs-on-hashicorps-chart")}.`;
