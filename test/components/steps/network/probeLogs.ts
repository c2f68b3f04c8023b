// Logs that probe pods have printed on the throw-away cluster, with BusyBox and OpenBao 2.4.0.

export const ALL_OPEN = `open 10.98.2.18:8200
open 10.98.2.18:8201
named http://openbao-0.openbao-internal:8200
api-open https://10.97.0.1:443
complete
`;

/** The Raft ports and DNS are blocked, and the API server is open. */
export const PORTS_AND_DNS_CLOSED = `blocked 10.98.2.20:8200
blocked 10.98.2.20:8201
unnamed http://openbao-0.openbao-internal:8200 Error checking seal status: context deadline exceeded
api-open https://10.97.0.1:443
complete
`;

/** The log for one Raft node, whose policy blocks the API server. */
export const API_CLOSED = `api-closed https://10.97.0.1:443 Error checking seal status: context deadline exceeded
complete
`;

/** The failures of the two logs above, together. */
export const ALL_CLOSED = PORTS_AND_DNS_CLOSED.replace(/^api-open [^]*/m, API_CLOSED);
