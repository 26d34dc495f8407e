// SPDX-License-Identifier: Apache-2.0
//
// See regex_nfa.h. A part is compiled from its continuation backwards, so that no jump needs
// patching. Threads are kept in order of their start, which makes the first to reach a state the
// leftmost one.
#include "func/regex_nfa.h"

#include "base/array.h"
#include "types/vector.h"

#define STATES_MAX 500000u
/* Work charged for one thread and character. */
#define STEP_WORK  16u

typedef enum StateKind {
    STATE_ACCEPT,
    STATE_CHAR,
    STATE_SPLIT,
    STATE_CONSTRAINT,
    STATE_LOOKAROUND
} StateKind;

typedef struct State {
    StateKind kind;
    uint32_t next, other; /* `other`: of a split */
    RegexAtom *atom;
    const RegexNode *lookaround;
    uint64_t visited; /* the last step that reached it */
} State;

typedef struct NfaThread {
    uint32_t state;
    size_t start;
} NfaThread;

typedef struct Program {
    struct Program *next;
    RegexPart part;
    bool backward;
    ARRAY(State) states;
    uint32_t entry;
    uint64_t step;
    NfaThread *threads, *spare;
    uint32_t threads_count;
    uint32_t *stack;
} Program;

struct RegexNfa {
    Scope *scope;
    Regex *regex;
    Program *programs;
    uint32_t states_count; /* of all programs */
};

typedef struct Machine {
    Ctx *ctx;
    RegexNfa *nfa;
    Program *program;
    const RegexScan *scan;
    RegexSpan best;
} Machine;

RegexNfa *regex_nfa_new(Scope *scope, Regex *regex)
{
    RegexNfa *nfa = scope_new(scope, RegexNfa);

    *nfa = (RegexNfa){.scope = scope, .regex = regex};
    return nfa;
}

// --- compilation --------------------------------------------------------------------------------

/* In these functions *entry is the continuation on entry, and the first state on return. */
static Status compile_part(Machine *m, RegexPart part, uint32_t *entry);

static Status add_state(Machine *m, State state, uint32_t *entry)
{
    if (++m->nfa->states_count > STATES_MAX)
        return error_raise(m->ctx, E_INVALID_REGULAR_EXPRESSION,
                           "invalid regular expression: regular expression is too complex");
    state.next = *entry;
    *entry = m->program->states.count;
    array_push(m->nfa->scope, &m->program->states, state);
    return OK;
}

static Status compile_node(Machine *m, const RegexNode *node, uint32_t *entry)
{
    Status st = OK;
    State state = {.kind = node->constraint ? STATE_CONSTRAINT : STATE_CHAR};
    uint32_t continuation = *entry;

    TRY(ctx_charge(m->ctx, sizeof state));
    switch (node->kind) {
    case REGEX_PLAIN:
        TRY(regex_atom_compile(m->ctx, m->nfa->regex, node, &state.atom));
        return add_state(m, state, entry);
    case REGEX_BRANCH: return compile_part(m, (RegexPart){node->first, true, 1, 1}, entry);
    case REGEX_REPEAT:
        return compile_part(m, (RegexPart){node->first, false, node->low, node->high}, entry);
    case REGEX_GROUP:
        if (node->constraint)
            return add_state(m, (State){.kind = STATE_LOOKAROUND, .lookaround = node}, entry);
        return compile_node(m, node->first, entry);
    case REGEX_CHOICE: break;
    }
    TRY(compile_node(m, node->first, entry));
    for (const RegexNode *branch = node->first->next; branch; branch = branch->next) {
        state = (State){.kind = STATE_SPLIT, .other = continuation};
        TRY(compile_node(m, branch, &state.other));
        TRY(add_state(m, state, entry));
    }
done:
    return st;
}

static Status compile_once(Machine *m, RegexPart part, uint32_t *entry)
{
    Status st = OK;
    bool backward = m->program->backward;
    const RegexNode *last = part.node;

    if (last == NULL)
        return OK;
    while (part.siblings && last->next)
        last = last->next;
    const RegexNode *stop = backward ? last->next : part.node->previous;
    for (const RegexNode *at = backward ? part.node : last; at && at != stop;
         at = backward ? at->next : at->previous)
        TRY(compile_node(m, at, entry));
done:
    return st;
}

static Status compile_part(Machine *m, RegexPart part, uint32_t *entry)
{
    Status st = OK;
    State skip = {.kind = STATE_SPLIT, .other = *entry};

    if (part.high < 0) {
        TRY(add_state(m, skip, entry));
        uint32_t body = *entry;
        TRY(compile_once(m, part, &body));
        m->program->states.data[*entry].next = body;
        if (part.low-- > 0)
            *entry = body;
    }
    for (int i = part.low; i < part.high; i++) {
        TRY(compile_once(m, part, entry));
        TRY(add_state(m, skip, entry));
    }
    for (int i = 0; i < part.low; i++)
        TRY(compile_once(m, part, entry));
done:
    return st;
}

static Status find_program(Machine *m, RegexPart part)
{
    Status st = OK;
    Scope *scope = m->nfa->scope;
    Program *p;

    for (p = m->nfa->programs; p; p = p->next) {
        m->program = p;
        if (p->part.node == part.node && p->part.siblings == part.siblings &&
            p->part.low == part.low && p->part.high == part.high &&
            p->backward == m->scan->backward)
            return OK;
    }
    p = m->program = scope_new(scope, Program);
    *p = (Program){.next = m->nfa->programs, .part = part, .backward = m->scan->backward};
    TRY(add_state(m, (State){.kind = STATE_ACCEPT}, &p->entry));
    TRY(compile_part(m, part, &p->entry));
    p->threads = scope_new_array(scope, NfaThread, p->states.count);
    p->spare = scope_new_array(scope, NfaThread, p->states.count);
    p->stack = scope_new_array(scope, uint32_t, p->states.count + 1);
    m->nfa->programs = p;
done:
    return st;
}

// --- simulation ---------------------------------------------------------------------------------

static bool can_improve(const Machine *m, size_t start)
{
    return start < m->best.start || (start == m->best.start && !m->scan->shortest);
}

static void note_match(Machine *m, size_t start, size_t at)
{
    const RegexScan *scan = m->scan;

    if (scan->found_ends)
        bitmap_set(scan->found_ends, (uint32_t)(at - scan->base));
    if (scan->allowed_ends == NULL || bitmap_get(scan->allowed_ends, (uint32_t)(at - scan->base)))
        m->best = (RegexSpan){start, at};
}

static Status look_around(Machine *m, const RegexNode *node, size_t at, bool *out)
{
    Str text = m->scan->text;
    RegexScan scan = {.text = text,
                      .from = at,
                      .to = node->behind ? 0 : text.len,
                      .backward = node->behind,
                      .shortest = true};
    RegexSpan found;
    Status st =
        regex_nfa_scan(m->ctx, m->nfa, (RegexPart){node->first, false, 1, 1}, &scan, &found);

    *out = (found.end != REGEX_NO_MATCH) != node->negated;
    return st;
}

/* Adds a thread for each character state in the epsilon closure of `thread`. */
static Status add_threads(Machine *m, NfaThread thread, size_t at)
{
    Status st = OK;
    Program *p = m->program;
    uint32_t depth = 0;

    p->stack[depth++] = thread.state;
    while (depth) {
        thread.state = p->stack[--depth];
        State *state = &p->states.data[thread.state];
        bool passes = state->kind == STATE_SPLIT;
        if (state->visited == p->step)
            continue;
        state->visited = p->step;
        switch (state->kind) {
        case STATE_ACCEPT: note_match(m, thread.start, at); break;
        case STATE_CHAR: p->threads[p->threads_count++] = thread; break;
        case STATE_SPLIT: p->stack[depth++] = state->other; break;
        case STATE_CONSTRAINT: passes = regex_atom_matches(state->atom, m->scan->text, at); break;
        case STATE_LOOKAROUND: TRY(look_around(m, state->lookaround, at, &passes)); break;
        }
        if (passes)
            p->stack[depth++] = state->next;
    }
done:
    return st;
}

/* Moves all threads over one character. */
static Status advance(Machine *m, size_t *at)
{
    Status st = OK;
    Program *p = m->program;
    const RegexScan *scan = m->scan;
    NfaThread *threads = p->threads;
    uint32_t count = p->threads_count;
    size_t from = *at;

    do
        *at = scan->backward ? *at - 1 : *at + 1;
    while (*at != scan->to && ((unsigned char)scan->text.ptr[*at] & 0xC0) == 0x80);
    p->threads = p->spare;
    p->spare = threads;
    p->threads_count = 0;
    p->step++;
    TRY(ctx_charge(m->ctx, (uint64_t)STEP_WORK * (count + 1)));
    for (uint32_t i = 0; i < count && can_improve(m, threads[i].start); i++) {
        const State *state = &p->states.data[threads[i].state];
        if (regex_atom_matches(state->atom, scan->text, MIN(from, *at)))
            TRY(add_threads(m, (NfaThread){state->next, threads[i].start}, *at));
    }
done:
    return st;
}

Status regex_nfa_scan(Ctx *ctx, RegexNfa *nfa, RegexPart part, const RegexScan *scan,
                      RegexSpan *out)
{
    Status st = OK;
    Machine m = {.ctx = ctx, .nfa = nfa, .scan = scan, .best = {REGEX_NO_MATCH, REGEX_NO_MATCH}};

    TRY(find_program(&m, part));
    m.program->threads_count = 0;
    m.program->step++;
    for (size_t at = scan->from;;) {
        bool searching = scan->unanchored && m.best.end == REGEX_NO_MATCH;
        if (searching || at == scan->from)
            TRY(add_threads(&m, (NfaThread){m.program->entry, at}, at));
        if (at == scan->to || (m.program->threads_count == 0 && !searching))
            break;
        TRY(advance(&m, &at));
    }
done:
    *out = m.best;
    return st;
}
