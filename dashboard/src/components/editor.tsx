// SPDX-License-Identifier: Apache-2.0
//
// The adapter for CodeMirror: PostgreSQL syntax, and completion of tables and columns.
import { acceptCompletion, autocompletion, completionKeymap } from "@codemirror/autocomplete";
import { insertNewlineAndIndent } from "@codemirror/commands";
import { PostgreSQL, sql } from "@codemirror/lang-sql";
import { syntaxHighlighting } from "@codemirror/language";
import { Compartment } from "@codemirror/state";
import { keymap } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { basicSetup, EditorView } from "codemirror";
import { useLayoutEffect, useRef } from "preact/hooks";

export interface EditorProps {
    value: string;
    onChange: (value: string) => void;
    /** Column names by "schema.table". */
    schema?: Record<string, string[]>;
}

const language = new Compartment();

/** Enter always starts a line, even while completions are offered. Tab takes one, or else leaves the editor. */
const KEYS = [
    { key: "Enter", run: insertNewlineAndIndent },
    { key: "Tab", run: acceptCompletion },
    ...completionKeymap.filter(({ key }) => key !== "Enter"),
];

/** The offsets at which a script's statements begin. */
export function statementStarts(script: string): number[] {
    const starts: number[] = [];
    let isInBody = false;
    for (const { from, to } of PostgreSQL.language.parser.parse(script).topNode.getChildren("Statement")) {
        const statement = script.slice(from, to);
        if (!isInBody && statement !== ";") starts.push(from);
        // The editor's grammar does not know that BEGIN ATOMIC encloses statements.
        isInBody = isInBody ? !/^end\b/i.test(statement) : /\bbegin\s+atomic\b(?!\s+end\b)/i.test(statement);
    }
    return starts;
}

interface Props extends EditorProps {
    onRun: () => void;
    onSelect: (text: string, from: number) => void;
    /** The cursor goes there, unless text is selected. */
    errorOffset?: number;
}

export function Editor(props: Props) {
    const element = useRef<HTMLDivElement>(null);
    const view = useRef<EditorView | null>(null);
    const current = useRef(props);
    current.current = props;

    useLayoutEffect(() => {
        function run() {
            current.current.onRun();
            return true;
        }
        const editor = (view.current = new EditorView({
            parent: element.current!,
            doc: props.value,
            extensions: [
                keymap.of([{ key: "Mod-Enter", run }, ...KEYS]),
                autocompletion({ defaultKeymap: false, interactionDelay: 0 }),
                basicSetup,
                EditorView.lineWrapping,
                language.of([]),
                syntaxHighlighting(classHighlighter),
                EditorView.contentAttributes.of({ "aria-label": "SQL" }),
                EditorView.updateListener.of(({ docChanged, state }) => {
                    if (docChanged) current.current.onChange(state.doc.toString());
                    const { from, to } = state.selection.main;
                    current.current.onSelect(state.sliceDoc(from, to), from);
                }),
            ],
        }));
        return () => editor.destroy();
    }, []);
    useLayoutEffect(() => {
        const { doc } = view.current!.state;
        if (doc.toString() !== props.value)
            view.current!.dispatch({ changes: { from: 0, to: doc.length, insert: props.value } });
    }, [props.value]);
    useLayoutEffect(() => {
        const support = sql({
            dialect: PostgreSQL,
            schema: props.schema,
            defaultSchema: "public",
            upperCaseKeywords: true,
        });
        view.current!.dispatch({ effects: language.reconfigure(support) });
    }, [JSON.stringify(props.schema)]);
    useLayoutEffect(() => {
        const { doc, selection } = view.current!.state;
        if (props.errorOffset === undefined || !selection.main.empty) return;
        view.current!.dispatch({
            selection: { anchor: Math.min(props.errorOffset, doc.length) },
            scrollIntoView: true,
        });
        view.current!.focus();
    }, [props.errorOffset]);
    return <div class="editor" ref={element} />;
}
