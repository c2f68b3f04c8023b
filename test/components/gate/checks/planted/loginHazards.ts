import type { PlantedHazard } from "./plantedHazard.ts";

export const loginHazards: readonly PlantedHazard[] = [
  {
    check: "reviewer-token",
    title: "a stored token of Kubernetes auth that may be the pod's own (I55)",
    plant: ({ servers }) =>
      (servers["openbao-0"]!.data = {
        "GET /v1/sys/mounts": {},
        "GET /v1/sys/auth": { "copied/": { type: "kubernetes" }, "local/": { type: "kubernetes" } },
        "GET /v1/auth/copied/config": { token_reviewer_jwt_set: true },
        "GET /v1/auth/local/config": { token_reviewer_jwt_set: false },
      }),
    found: /^the token_reviewer_jwt of auth\/copied\/ may be the token of the server's own pod$/,
    remedy: /auth\/copied\/config \| sed \S+ \| bao write auth\/copied\/config -/,
  },
];
