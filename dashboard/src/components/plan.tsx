// SPDX-License-Identifier: Apache-2.0
//
// Draws the output of EXPLAIN (FORMAT JSON) as an indented tree. A bar shows each step's own share of the
// time, or of the estimated cost.
import type { Result } from "dbaspot";
import { count, duration, percent, text } from "../format";

interface Step {
    "Node Type": string;
    "Relation Name"?: string;
    "Total Cost"?: number;
    "Plan Rows"?: number;
    "Actual Rows"?: number;
    "Actual Total Time"?: number;
    "Actual Loops"?: number;
    Plans?: Step[];
}

/** Deeper steps are indented only slightly, so that any plan fits its panel. */
const INDENTS_MAX = 12;
const DETAILS = /Cond|Filter|Key|Index Name|Join Type|Rows from|Skipped|Nodes|Shards/;

export function planOf({ command, values }: Result): Step | undefined {
    const output = text(values[0]?.[0]);
    return command === "EXPLAIN" && output.startsWith("[")
        ? (JSON.parse(output) as { Plan: Step }[])[0]?.Plan
        : undefined;
}

const sumBelow = (step: Step, measure: (step: Step) => number) =>
    (step.Plans ?? []).reduce((sum, child) => sum + measure(child), 0);
const weight = (step: Step) => (step["Actual Total Time"] ?? step["Total Cost"] ?? 0) * (step["Actual Loops"] ?? 1);
const ownWeight = (step: Step) => Math.max(weight(step) - sumBelow(step, weight), 0);
const totalWeight = (step: Step): number => ownWeight(step) + sumBelow(step, totalWeight);

function Branch({ step, total, depth }: { step: Step; total: number; depth: number }) {
    const { "Actual Rows": rows, "Plan Rows": estimate, "Actual Total Time": time } = step;
    const figures = [
        rows !== undefined && `${count(rows)} rows`,
        estimate !== undefined && `${count(estimate)} expected`,
        time !== undefined && duration(ownWeight(step) / 1000),
    ];
    return (
        <li>
            <div class="step">
                <span>
                    <strong>{step["Node Type"]}</strong> {step["Relation Name"]}
                </span>
                <div class="figures">
                    <small>{figures.filter(Boolean).join(" · ")}</small>
                    <progress value={ownWeight(step)} max={total} title={percent(ownWeight(step) / total)} />
                </div>
                {Object.entries(step)
                    .filter(([name]) => DETAILS.test(name))
                    .map(([name, value]) => (
                        <small>
                            {name}: <code>{[value].flat().map(text).join(", ")}</code>
                        </small>
                    ))}
            </div>
            {step.Plans && (
                <ul class={depth >= INDENTS_MAX ? "flat" : undefined}>
                    {step.Plans.map((child) => (
                        <Branch step={child} total={total} depth={depth + 1} />
                    ))}
                </ul>
            )}
        </li>
    );
}

export function Plan({ root }: { root: Step }) {
    return (
        <div class="plan">
            <ul>
                <Branch step={root} total={totalWeight(root) || 1} depth={0} />
            </ul>
        </div>
    );
}
