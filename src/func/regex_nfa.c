// SPDX-License-Identifier: Apache-2.0
//
// See regex_nfa.h. A part is compiled from its continuation backwards, so that no jump needs
// patching. Threads are kept in order of their start, which makes the first to reach a state the
// leftmost one. Anchored scans remember their steps over ASCII characters, which makes a lazy DFA.
#include "func/regex_nfa.h"

#include "base/array.h"
#include "types/vector.h"

#define STATES_MAX       500000u
/* Work charged for one thread and character. */
#define STEP_WORK        16u
/* The DFA starts after so many steps, so that a pattern that is used once does not pay for it. */
#define DFA_STEPS_MIN    256u
#define DFA_STATES_MAX   256u
#define DFA_THREADS_MAX  128u
#define DFA_CHARGE_BYTES 65536u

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

/* The threads that are alive at some place of an anchored scan. */
typedef struct DfaState {
    struct DfaState *after[128]; /* by ASCII character; NULL: not known yet */
    struct DfaState *next;       /* of the same program */
    bool accepts;
    uint32_t count;
    uint32_t states[];
} DfaState;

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
    bool looks_around; /* a step depends on other characters than the one it passes */
    DfaState *dfa_states;
    DfaState *dfa_entries[2]; /* by whether the scan begins at the start of the text */
} Program;

struct RegexNfa {
    Scope *scope;
    Regex *regex;
    Program *programs;
    uint32_t states_count, dfa_states_count; /* of all programs */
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
    m->program->looks_around |=
        state.kind == STATE_LOOKAROUND ||
        (state.kind == STATE_CONSTRAINT && !regex_atom_is_anchor(state.atom));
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

// --- the lazy DFA -------------------------------------------------------------------------------

static bool has_threads(const DfaState *state, const Program *p)
{
    if (state->count != p->threads_count)
        return false;
    for (uint32_t i = 0; i < state->count; i++) {
        if (state->states[i] != p->threads[i].state)
            return false;
    }
    return true;
}

/* The DFA state for the result of the last step; NULL if the DFA is full. */
static DfaState *remember_threads(const Machine *m)
{
    Program *p = m->program;
    bool accepts = p->states.data[0].visited == p->step;
    DfaState *state;

    for (state = p->dfa_states; state; state = state->next) {
        if (state->accepts == accepts && has_threads(state, p))
            return state;
    }
    if (m->nfa->dfa_states_count == DFA_STATES_MAX || p->threads_count > DFA_THREADS_MAX)
        return NULL;
    m->nfa->dfa_states_count++;
    state = scope_alloc(m->nfa->scope, sizeof *state + p->threads_count * sizeof(uint32_t));
    state->next = p->dfa_states;
    state->accepts = accepts;
    state->count = p->threads_count;
    for (uint32_t i = 0; i < state->count; i++)
        state->states[i] = p->threads[i].state;
    return p->dfa_states = state;
}

static void restore_threads(const Machine *m, const DfaState *state)
{
    m->program->threads_count = state->count;
    for (uint32_t i = 0; i < state->count; i++)
        m->program->threads[i] = (NfaThread){state->states[i], m->scan->from};
}

/* Makes a step with the NFA. It keeps all threads, since later scans may want a longer match. */
static Status learn_step(Machine *m, DfaState *state, unsigned char c, size_t *at)
{
    const RegexScan *scan = m->scan;
    RegexScan longest = *scan;

    longest.shortest = false;
    restore_threads(m, state);
    m->scan = &longest;
    Status st = advance(m, at);
    m->scan = scan;
    if (st == OK)
        state->after[c] = remember_threads(m);
    return st;
}

/* Follows known steps towards `stop`, until one is unknown, no thread is left, or the shortest
   match is found. */
static DfaState *follow_steps(Machine *m, DfaState *state, size_t stop, size_t *place)
{
    const RegexScan *scan = m->scan;
    const unsigned char *text = (const unsigned char *)scan->text.ptr;
    size_t at = *place, back = scan->backward;

    while (at != stop && state->count && text[at - back] < 0x80 && state->after[text[at - back]]) {
        state = state->after[text[at - back]];
        at = back ? at - 1 : at + 1;
        if (!state->accepts)
            continue;
        note_match(m, scan->from, at);
        if (!can_improve(m, scan->from))
            break;
    }
    *place = at;
    return state;
}

/* Begins an anchored scan, and leaves the threads at *at for the NFA to finish. The DFA never steps
   onto either end of the text, where anchors hold. REQUIRES: from is neither `to` nor the end. */
static Status run_dfa(Machine *m, size_t *at)
{
    Status st = OK;
    const RegexScan *scan = m->scan;
    DfaState **entry = &m->program->dfa_entries[*at == 0], *state = *entry;
    size_t last = scan->backward ? MAX(scan->to, 1) : MIN(scan->to, scan->text.len - 1);

    if (state == NULL) {
        TRY(add_threads(m, (NfaThread){m->program->entry, *at}, *at));
        state = *entry = remember_threads(m);
    } else if (state->accepts) {
        note_match(m, *at, *at);
    }
    while (state && state->count && *at != last && can_improve(m, scan->from)) {
        size_t from = *at, left = scan->backward ? from - last : last - from;
        size_t bytes = MIN(left, DFA_CHARGE_BYTES);
        unsigned char c = (unsigned char)scan->text.ptr[from - scan->backward];

        if (c >= 0x80)
            break;
        if (state->after[c]) {
            state = follow_steps(m, state, scan->backward ? from - bytes : from + bytes, at);
            TRY(ctx_charge(m->ctx, scan->backward ? from - *at : *at - from));
            continue;
        }
        TRY(learn_step(m, state, c, at));
        state = state->after[c];
    }
    if (state)
        restore_threads(m, state);
done:
    return st;
}

Status regex_nfa_scan(Ctx *ctx, RegexNfa *nfa, RegexPart part, const RegexScan *scan,
                      RegexSpan *out)
{
    Status st = OK;
    Machine m = {.ctx = ctx, .nfa = nfa, .scan = scan, .best = {REGEX_NO_MATCH, REGEX_NO_MATCH}};
    size_t at = scan->from;

    TRY(find_program(&m, part));
    m.program->threads_count = 0;
    m.program->step++;
    if (!scan->unanchored && !m.program->looks_around && m.program->step > DFA_STEPS_MIN &&
        at != scan->to && at != scan->text.len)
        TRY(run_dfa(&m, &at));
    else
        TRY(add_threads(&m, (NfaThread){m.program->entry, at}, at));
    while (at != scan->to) {
        if (m.program->threads_count == 0 && !(scan->unanchored && m.best.end == REGEX_NO_MATCH))
            break;
        TRY(advance(&m, &at));
        if (scan->unanchored && m.best.end == REGEX_NO_MATCH)
            TRY(add_threads(&m, (NfaThread){m.program->entry, at}, at));
    }
done:
    *out = m.best;
    return st;
}
