import { availabilityChart } from "./availabilityChart.ts";
import { renderHtml } from "../../components/cli/report/document.ts";
import { documentOf } from "./reportTables.ts";
import type { RunReport } from "./runReport.ts";
import { timelineChart } from "./timelineChart.ts";

/** The zoomed chart shows this much time before and after the outage. */
const ZOOM_MARGIN_MS = 10_000;

const CHART_STYLE = `
.key { list-style: none; display: flex; flex-wrap: wrap; gap: 4px 18px; margin: 0 0 8px; padding: 0; font-size: 13px; color: var(--soft); }
.key li { display: flex; gap: 6px; align-items: center; }
.scroll > svg { display: block; width: 100%; min-width: 640px; height: auto; }
text { font: 12px system-ui, "Segoe UI", "DejaVu Sans", sans-serif; fill: var(--ink); }
text.tick { fill: var(--soft); font-size: 11px; font-variant-numeric: tabular-nums; }
.grid { stroke: var(--line); } .axis { stroke: var(--axis); }
.preview { fill: var(--preview); } .up { fill: var(--up); }
.ok { fill: var(--ok); } .failed { fill: var(--failed); } .outage { fill: var(--outage); }
.event { fill: var(--card); stroke: var(--up); stroke-width: 1.5; } .event.done { fill: var(--up); stroke: var(--card); }
.event.bad { fill: var(--failed); stroke: var(--card); }
`;

/** Renders the report as a single HTML file that loads no external resources. */
export function htmlReport(report: RunReport): string {
  return renderHtml(documentOf(report), { html: charts(report), style: CHART_STYLE });
}

function charts(report: RunReport): string {
  const { availability, outage, stages, journal } = report;
  const times = [
    ...stages.flatMap((stage) => [Date.parse(stage.startedAt), Date.parse(stage.endedAt)]),
    ...journal.map((event) => Date.parse(event.time)),
    ...[availability[0], availability.at(-1)].map((bucket) => bucket?.atMs ?? NaN),
  ].filter(Number.isFinite);
  if (times.length === 0) return "";
  const [fromMs, toMs] = [Math.min(...times), Math.max(...times)];
  const whole = { id: "whole", title: "Writes over the whole run", fromMs, toMs };
  const [outFrom, outTo] = [Date.parse(outage.from), Date.parse(outage.to)];
  const zoom = {
    id: "zoom",
    title: "Writes around the outage",
    fromMs: Math.max(fromMs, outFrom - ZOOM_MARGIN_MS),
    toMs: Math.min(toMs, outTo + ZOOM_MARGIN_MS),
  };
  const writes = legend([
    ["ok", "acknowledged"],
    ["failed", "failed"],
    ["outage", "longest time without an acknowledged write"],
  ]);
  const steps = legend([
    ["preview", "pulumi preview"],
    ["up", "pulumi up"],
    ["event", "step starts work"],
    ["event done", "step done"],
    ["event bad", "refused or failed"],
  ]);
  return [
    `<section><h2>Timeline</h2>${steps}${timelineChart(report, fromMs, toMs)}</section>`,
    `<section><h2>Availability over time</h2>${writes}<h3>${whole.title}</h3>${availabilityChart(report, whole)}`,
    zoom.toMs > zoom.fromMs ? `<h3>${zoom.title}</h3>${availabilityChart(report, zoom)}` : "",
    "</section>",
  ].join("");
}

function legend(marks: readonly (readonly [string, string])[]): string {
  const items = marks.map(([kind, text]) => {
    const mark = kind.startsWith("event")
      ? kind.endsWith("bad")
        ? `<path class="${kind}" d="M7 1l6 6l-6 6l-6 -6z"/>`
        : `<circle class="${kind}" cx="7" cy="7" r="4"/>`
      : `<rect class="${kind}" x="1" y="1" width="12" height="12"/>`;
    return `<li><svg aria-hidden="true" width="14" height="14" viewBox="0 0 14 14">${mark}</svg>${text}</li>`;
  });
  return `<ul class="key">${items.join("")}</ul>`;
}
