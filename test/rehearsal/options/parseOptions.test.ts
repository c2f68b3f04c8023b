import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { parseOptions } from "../../../rehearsal/options/parseOptions";
import { stageOrder } from "../../../rehearsal/pulumi/runStages";
import { stackConfig } from "../../../rehearsal/scenarios/stackConfig";
import { HELP_HINT } from "../../../rehearsal/options/usage";
import {
  HELM_RELEASE_FILE,
  helmValuesText,
  PLATFORM_TREE,
  releaseText,
} from "../../../rehearsal/source/platformFiles";

describe("the rehearsal's options", () => {
  it("have defaults for a plain run", () => {
    const { keys, seed, method, delivery, kill, rollback, context } = parseOptions([]);
    assert.deepEqual(
      [keys, seed, method, delivery, kill, rollback, context],
      [1000, "1", "migrate", "flux", false, undefined, undefined],
    );
  });

  it("are refused all at once, each by its name and what is expected, with a hint at the help", () => {
    const wrong = ["--keys", "9", "--seed", "a b", "--carry", "x", "--rollback", "land"];
    assert.throws(
      () => parseOptions(wrong),
      ({ message }: Error) =>
        ["--keys", "--seed", "--carry", "--rollback"].every((flag) =>
          message.split("\n").some((line) => line.startsWith(`${flag} `) && line.includes(": ")),
        ) && message.endsWith(HELP_HINT),
    );
  });

  it("take a round trip time in whole milliseconds, except for a cluster of the user's own", () => {
    assert.equal(parseOptions(["--round-trip", "100"]).roundTripMs, 100);
    for (const wrong of ["", "-1", "0.5", "100ms", "1e2", "1001"])
      assert.throws(() => parseOptions([`--round-trip=${wrong}`]), /milliseconds from 0 to 1000/);
    assert.throws(() => parseOptions(["--round-trip=1", "--context=mine"]), /--round-trip with --context/);
  });

  it("end after the stage that --until names, with one run up to a rollback and one after it", () => {
    const order = (text: string) => stageOrder(parseOptions(text.split(" ")));
    assert.deepEqual(order("--until cutover --rollback replicas"), ["replicas", "rollback", "cutover"]);
    assert.deepEqual(order("--until land --cleanup"), ["land", "cleanup"]);
    for (const other of ["--kill", "--cleanup", "--like prod", "--harden static", "--carry restore"])
      assert.throws(() => order(`--until verify ${other}`), /^Error: --until verify with --/);
    assert.throws(() => order("--until backup"), /expected one of cutover, replicas, verify, land/);
  });

  it("end after a rollback that keeps the writes with --until rollback, and after no other", () => {
    const parse = (text: string) => parseOptions(`--until rollback ${text}`.split(" "));
    assert.deepEqual(stageOrder(parse("--rollback replicas --way keep-writes")), ["replicas", "rollback"]);
    for (const other of ["--keys 20", "--rollback replicas", "--rollback replicas --way one-node"])
      assert.throws(() => parse(other), /^Error: --until rollback without --way keep-writes/);
    assert.throws(
      () => parse("--rollback verify --way keep-writes --cleanup"),
      /^Error: --until rollback with --cleanup/,
    );
  });

  it("have one finding for a wrong value, and none for what clashes with its default", () => {
    for (const wrong of [
      ["--way", "sideways"],
      ["--carry", "resed", "--sops"],
    ])
      assert.throws(
        () => parseOptions(wrong),
        ({ message }: Error) => message.replace(`\n${HELP_HINT}`, "").split("\n").length === 1,
      );
  });

  it("give each migration method its source: only a reseed starts from either storage", () => {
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

  it("give a source on Raft the node ids of the chart's default, and no standalone in its values (I15)", () => {
    assert.equal(parseOptions(["--random-ids", "--carry", "none"]).randomIds, true);
    assert.throws(() => parseOptions(["--random-ids"]), /--random-ids with --storage file: only/);
    const text = helmValuesText({ storage: "raft", randomIds: true });
    const { server } = parse(text) as { server: { standalone?: object; ha: { raft: object } } };
    assert.deepEqual([server.standalone, Object.keys(server.ha.raft)], [undefined, ["enabled", "config"]]);
  });

  it("give a plain Helm release its name, and the chart's default probe", async () => {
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

  it("give a source as many namespaces as asked for, and a history", () => {
    const { namespaces, history, madeBy } = parseOptions([]);
    assert.deepEqual([namespaces, history, madeBy], [2, "new", undefined]);
    assert.equal(parseOptions(["--namespaces", "0"]).namespaces, 0);
    assert.throws(() => parseOptions(["--namespaces", "21"]), /--namespaces "21": expected a whole number/);
    assert.equal(parseOptions(["--history", "upgraded", "--made-by", "2.5.5"]).madeBy, "2.5.5");
    assert.throws(() => parseOptions(["--made-by", "2.5.5"]), /--made-by 2\.5\.5 with --history new: leave/);
    assert.throws(() => parseOptions(["--history", "upgraded", "--flux"]), /--flux with --history upgraded/);
  });

  it("put the HelmRelease into Flux's namespace, and another chart around OpenBao's", () => {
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

  it("let stage land push only the values file with Argo CD, and refuse what cannot be rehearsed with it", async () => {
    const argoCd = (...args: string[]) => parseOptions(["--delivery", "argocd", ...args]);
    const { git } = await stackConfig(argoCd(), "/run", "/run/platform", [], () => undefined);
    assert.deepEqual(git, { checkout: "/run/platform", push: true, values: "helm/openbao/values.yaml" });
    assert.throws(() => argoCd("--harden", "static"), /^Error: --harden static with --delivery argocd: /);
    assert.throws(() => argoCd("--carry", "reseed"), /^Error: --delivery argocd with --carry reseed: /);
  });

  it("make a cutover fail only where --undo-on-failure can roll it back", () => {
    assert.equal(parseOptions(["--failed-cutover", "--delivery", "helm"]).failedCutover, true);
    for (const other of ["--carry none", "--delivery external", "--flux", "--rollback verify"])
      assert.throws(
        () => parseOptions(["--failed-cutover", ...other.split(" ")]),
        new RegExp(`^Error: --failed-cutover with ${other}: `),
      );
  });

  it("are shown when one is not known, or lacks its value", () => {
    for (const args of [["--help"], ["--key", "10"], ["--keys"]])
      assert.throws(
        () => parseOptions(args),
        ({ message }: Error) => message.endsWith(HELP_HINT),
      );
  });
});
