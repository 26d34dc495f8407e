// SPDX-License-Identifier: Apache-2.0
//
// One node: its state, its charts and its events.
import { sql } from "dbaspot";
import { Panel, Problem } from "../components/panel";
import { useHistory } from "../history";
import { EventTable } from "./events";
import { MetricCharts } from "./metrics";
import { NodeCard, useNodes } from "./overview";

export function NodePage({ id }: { id: string }) {
    const { members, nodes } = useNodes();
    const { current } = useHistory(2);
    const node = nodes.find((member) => String(member.id) === id);
    if (!node) return members.data ? <p class="empty">There is no node {id}.</p> : <Problem error={members.error} />;
    return (
        <>
            <Panel title={node.region ? `Region ${node.region}` : "State"}>
                <NodeCard node={node} history={current.find((history) => node.live && history.node === node.id)} />
            </Panel>
            <MetricCharts node={node.id} />
            <EventTable where={node.id ? sql`node = ${node.id}` : sql`true`} />
        </>
    );
}
