import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { stageOrder } from "../../../rehearsal/pulumi/runStages.ts";
import { stackConfig } from "../../../rehearsal/scenarios/stackConfig.ts";
import { HELP_HINT } from "../../../rehearsal/options/usage.ts";
import {
  HELM_RELEASE_FILE,
  helmValuesText,
  PLATFORM_TREE,
  releaseText,
} from "../../../rehearsal/source/platformFiles.ts";

describe("the rehearsal's options", () => {
  it("default to 1,000 keys, method migrate and delivery flux, without a kill or a rollback", () => {
    const { keys, seed, method, delivery, kill, rollback, context } = parseOptions([]);
    assert.deepEqual(
      [keys, seed, method, delivery, kill, rollback, context],
      [1000, "1", "migrate", "flux", false, undefined, undefined],
    );
  });

  it("are all reported in one error if several are wrong, each by its name, with a hint to use --help", () => {
    const wrong = ["--keys", "9", "--seed", "a b", "--carry", "x", "--rollback", "land"];
    assert.throws(
      () => parseOptions(wrong),
      ({ message }: Error) =>
        ["--keys", "--seed", "--carry", "--rollback"].every((flag) =>
          message.split("\n").some((line) => line.startsWith(`${flag} `) && line.includes(": ")),
        ) && message.endsWith(HELP_HINT),
    );
  });

  it("accept --round-trip in whole milliseconds from 0 to 1000, but not together with --context", () => {
    assert.equal(parseOptions(["--round-trip", "100"]).roundTripMs, 100);
    for (const wrong of ["", "-1", "0.5", "100ms", "1e2", "1001"])
      assert.throws(() => parseOptions([`--round-trip=${wrong}`]), /milliseconds from 0 to 1000/);
    assert.throws(() => parseOptions(["--round-trip=1", "--context=mine"]), /--round-trip with --context/);
  });

  it("end the rehearsal after the stage that --until names, and refuse an earlier stage or a conflicting option", () => {
    const order = (text: string) => stageOrder(parseOptions(text.split(" ")));
    assert.deepEqual(order("--until cutover --rollback replicas"), ["replicas", "rollback", "cutover"]);
    assert.deepEqual(order("--until land --cleanup"), ["land", "cleanup"]);
    for (const other of ["--kill", "--cleanup", "--like prod", "--harden static", "--carry restore"])
      assert.throws(() => order(`--until verify ${other}`), /^Error: --until verify with --/);
    assert.throws(() => order("--until backup"), /expected one of cutover, replicas, verify, land/);
  });

  it("accept --until rollback only with --way keep-writes, and then end the rehearsal after the rollback", () => {
    const parse = (text: string) => parseOptions(`--until rollback ${text}`.split(" "));
    assert.deepEqual(stageOrder(parse("--rollback replicas --way keep-writes")), ["replicas", "rollback"]);
    for (const other of ["--keys 20", "--rollback replicas", "--rollback replicas --way one-node"])
      assert.throws(() => parse(other), /^Error: --until rollback without --way keep-writes/);
    assert.throws(
      () => parse("--rollback verify --way keep-writes --cleanup"),
      /^Error: --until rollback with --cleanup/,
    );
  });

  it("report a wrong value once, and report no conflict with the default that replaces it", () => {
    for (const wrong of [
      ["--way", "sideways"],
      ["--carry", "resed", "--sops"],
    ])
      assert.throws(
        () => parseOptions(wrong),
        ({ message }: Error) => message.replace(`\n${HELP_HINT}`, "").split("\n").length === 1,
      );
  });

  it("derive the source's storage from the migration method, and let only a reseed choose it with --storage", () => {
    const storage = (...args: string[]) => parseOptions(args).storage;
    assert.deepEqual(
      [storage(), storage("--carry", "restore-file"), storage("--carry", "reseed")],
      ["file", "raft", "raft"],
    );
    assert.equal(storage("--carry", "reseed", "--storage", "file"), "file");
    assert.throws(() => storage("--carry", "restore", "--storage", "file"), /^Error: --storage file with/);
    assert.throws(
      () => parseOptions(["--lost"]),
      /^Error: --lost with --carry migrate: --lost empties a volume/,
    );
    assert.throws(() => storage("--carry", "reseed", "--storage", "nfs"), /--storage "nfs": expected one of/);
  });

  it("accept --random-ids only for a source on Raft, whose values then set no node id and no standalone section (I15)", () => {
    assert.equal(parseOptions(["--random-ids", "--carry", "none"]).randomIds, true);
    assert.throws(() => parseOptions(["--random-ids"]), /--random-ids with --storage file: only/);
    const text = helmValuesText({ storage: "raft", randomIds: true });
    const { server } = parse(text) as { server: { standalone?: object; ha: { raft: object } } };
    assert.deepEqual([server.standalone, Object.keys(server.ha.raft)], [undefined, ["enabled", "config"]]);
  });

  it("accept --mode only with --carry none, whose rollback returns to the one node", () => {
    const parse = (text: string) => parseOptions(text.split(" "));
    assert.deepEqual(
      [parse("--carry none").mode, parse("--carry none --mode standalone").mode],
      ["ha", "standalone"],
    );
    assert.throws(() => parse("--mode ha"), /^Error: --mode ha with --carry migrate/);
    assert.throws(() => parse("--carry none --mode dev"), /expected one of ha, standalone/);
    const options = parse("--carry none --rollback cutover --until rollback");
    assert.deepEqual([options.rollbackMode, stageOrder(options)], ["one-node", ["cutover", "rollback"]]);
    assert.throws(() => parse("--carry none --rollback backup"), /without a stage that it can roll back/);
    assert.throws(() => parse("--carry none --until rollback"), /add --rollback replicas$/m);
  });

  it("set the release name with --release, only for delivery helm, and select the chart's default probe with --probe exec", async () => {
    const options = parseOptions(["--delivery", "helm", "--release", "bao", "--probe", "exec"]);
    assert.deepEqual(options.names, { helm: "bao", statefulSet: "bao-openbao" });
    const { names, probe, delivery } = options;
    const text = helmValuesText({ names, probe, delivery, storage: "raft" });
    assert.doesNotMatch(text, /readinessProbe|counts as ready/);
    assert.match(text, /bao-openbao-0\.bao-openbao-internal/);
    const config = await stackConfig(options, "/run", "/run/platform", [], () => undefined);
    assert.equal(config["release"], "bao-openbao");
    assert.throws(
      () => parseOptions(["--release", "bao"]),
      /--release bao with --delivery flux: --release names/,
    );
    assert.throws(
      () => parseOptions(["--delivery", "helm", "--release", "Bao"]),
      /--release "Bao": expected/,
    );
  });

  it("set the source's number of OpenBao namespaces and its upgrade history, and refuse invalid values and combinations", () => {
    const { namespaces, history, madeBy } = parseOptions([]);
    assert.deepEqual([namespaces, history, madeBy], [2, "new", undefined]);
    assert.equal(parseOptions(["--namespaces", "0"]).namespaces, 0);
    assert.throws(() => parseOptions(["--namespaces", "21"]), /--namespaces "21": expected a whole number/);
    assert.equal(parseOptions(["--history", "upgraded", "--made-by", "2.5.5"]).madeBy, "2.5.5");
    assert.throws(() => parseOptions(["--made-by", "2.5.5"]), /--made-by 2\.5\.5 with --history new: leave/);
    assert.throws(() => parseOptions(["--history", "upgraded", "--flux"]), /--flux with --history upgraded/);
  });

  it("move the HelmRelease to Flux's namespace with --elsewhere, and wrap the chart in a parent chart with --around", () => {
    const text = readFileSync(join(PLATFORM_TREE, HELM_RELEASE_FILE), "utf8");
    const { metadata, spec } = parse(releaseText(text, { elsewhere: true, around: true })) as {
      metadata: { namespace: string; name: string };
      spec: { targetNamespace: string; chart: { spec: { chart: string } }; values: { openbao: object } };
    };
    assert.deepEqual(Object.keys(spec.values), ["openbao"]);
    assert.deepEqual(Object.keys(spec.values.openbao), ["injector", "server", "ui"]);
    assert.deepEqual([spec.targetNamespace, spec.chart.spec.chart], ["openbao", "platform"]);
    assert.deepEqual([metadata.namespace, metadata.name], ["flux-system", "secrets-store"]);
    const refused = /^Error: --around with --delivery helm: this option works only with Flux/;
    assert.throws(() => parseOptions(["--around", "--delivery", "helm"]), refused);
  });

  it("make stage land push the values file with --delivery argocd, which is refused with --harden or --carry reseed", async () => {
    const argoCd = (...args: string[]) => parseOptions(["--delivery", "argocd", ...args]);
    const { git } = await stackConfig(argoCd(), "/run", "/run/platform", [], () => undefined);
    assert.deepEqual(git, { checkout: "/run/platform", push: true, values: "helm/openbao/values.yaml" });
    assert.throws(() => argoCd("--harden", "static"), /^Error: --harden static with --delivery argocd: /);
    assert.throws(() => argoCd("--carry", "reseed"), /^Error: --delivery argocd with --carry reseed: /);
  });

  it("accept --failed-cutover only in set-ups that --undo-on-failure can roll back", () => {
    assert.equal(parseOptions(["--failed-cutover", "--delivery", "helm"]).failedCutover, true);
    for (const other of ["--carry none", "--delivery external", "--flux", "--rollback verify"])
      assert.throws(
        () => parseOptions(["--failed-cutover", ...other.split(" ")]),
        new RegExp(`^Error: --failed-cutover with ${other}: `),
      );
  });

  it("are refused with a hint to use --help if an option is unknown or lacks its value", () => {
    for (const args of [["--help"], ["--key", "10"], ["--keys"]])
      assert.throws(
        () => parseOptions(args),
        ({ message }: Error) => message.endsWith(HELP_HINT),
      );
  });
});
