// SPDX-License-Identifier: Apache-2.0
//
// The page talks to the database itself. The policies of setup.sql decide what each user sees and changes.
import { Client, sql } from "dbaspot";
import { finishSignIn, signIn } from "./login.js";

const find = (selector) => document.querySelector(selector);
const create = (tag, properties) => Object.assign(document.createElement(tag), properties);
const report = (error) => (find("[role=alert]").textContent = error.message);

async function showNotes(db) {
    const notes = db.table("note");
    const form = find("form");
    form.hidden = false;
    form.onsubmit = (event) => {
        event.preventDefault();
        notes.insert({ body: form.body.value, is_public: form.is_public.checked }).catch(report);
        form.reset();
    };

    function item({ id, owner, body, is_mine }) {
        const line = create("li", { textContent: `${owner}: ${body} ` });
        const onclick = () => notes.delete({ id }).catch(report);
        if (is_mine) line.append(create("button", { textContent: "Delete", onclick }));
        return line;
    }
    await db.live(
        sql`SELECT id, owner, body, owner = dbaspot.request_attribute('claim.sub') AS is_mine
            FROM note ORDER BY written DESC, id LIMIT 100`,
        ({ rows }) => find("ul").replaceChildren(...rows.map(item)),
        { onError: report },
    );
}

const config = await (await fetch("config.json")).json();
const token = await finishSignIn(config);
if (token) await showNotes(new Client({ url: config.database, token })).catch(report);
else Object.assign(find("#sign-in"), { hidden: false, onclick: () => signIn(config).catch(report) });
