#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The PostgreSQL stores of LangChain, LangGraph and LlamaIndex, unmodified.

Text i has the embedding at angle i on a circle, so the nearest texts are those with the nearest numbers.

    build/frameworks/bin/python tests/inference/frameworks_test.py DBASPOT [TEST...]
"""

import asyncio
import math
import operator
import os
import re
from typing import Annotated, TypedDict

os.environ.update(LANGSMITH_TRACING="false", LANGCHAIN_TRACING_V2="false", DO_NOT_TRACK="1")

from langchain_core.documents import Document
from langchain_core.embeddings import Embeddings
from langchain_core.messages import AIMessage, HumanMessage
from langchain_postgres import Column, PGEngine, PGVector, PGVectorStore, PostgresChatMessageHistory
from langchain_postgres.v2.hybrid_search_config import HybridSearchConfig, reciprocal_rank_fusion
from langchain_postgres.v2.indexes import HNSWIndex, HNSWQueryOptions, IVFFlatIndex
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.graph import START, StateGraph
from langgraph.store.postgres import PostgresStore
from llama_index.core.schema import TextNode
from llama_index.core.vector_stores import FilterOperator, MetadataFilter, MetadataFilters, VectorStoreQuery
from llama_index.vector_stores.postgres import PGVectorStore as LlamaStore
import psycopg

import models  # noqa: F401  (it sets the module path)

from answers import equal  # isort: skip
from fixture import sql, url
from wire import Server, expect, main

COUNT = 200
TEXTS = [f"text {i} about {'zebras' if i == 150 else 'things'}" for i in range(COUNT)]


def vector(text):
    angle = float(re.search(r"[\d.]+", text)[0]) / 100
    return [math.cos(angle), math.sin(angle), 0.0]


class Circle(Embeddings):
    def embed_documents(self, texts):
        return [vector(text) for text in texts]

    def embed_query(self, text):
        return vector(text)


def numbers(texts):
    return [int(text.split()[1]) for text in texts]


def contents(documents):
    return numbers(document.page_content for document in documents)


def start(program):
    """Small tables go into column files, and get graphs."""
    return Server(program, "--row-group-rows=100")


def index_was_used(server, name):
    scans = sql(server, f"SELECT sum(idx_scan) FROM pg_stat_user_indexes WHERE indexrelname = '{name}'")[0][0]
    expect(scans and int(scans) > 0, f"{name} was not used")


def test_langchain_pgvector(program):
    with start(program) as server:
        store = PGVector(Circle(), connection=url(server).replace("://", "+psycopg://"), embedding_length=3, collection_name="c")
        store.add_texts(TEXTS, [{"n": i, "parity": "odd" if i % 2 else "even"} for i in range(COUNT)], ids=[str(i) for i in range(COUNT)])
        sql(server, "CREATE INDEX near ON langchain_pg_embedding USING hnsw (embedding vector_cosine_ops)")
        equal(contents(store.similarity_search("50.2", k=3)), [50, 51, 49])
        equal(contents(store.similarity_search("50.2", k=2, filter={"parity": "odd"})), [51, 49])
        equal(contents(store.similarity_search("50.2", k=2, filter={"$and": [{"n": {"$gte": 100}}, {"parity": {"$in": ["even"]}}]})), [100, 102])
        equal(contents(store.max_marginal_relevance_search("50.2", k=2))[0], 50)
        store.add_documents([Document("text 50 again", id="7")])
        store.delete(["50"])
        equal([(d.id, round(score, 4)) for d, score in store.similarity_search_with_score("50", k=1)], [("7", 0)])
        equal(contents(store.get_by_ids(["7", "50"])), [50])
        index_was_used(server, "near")
        store.delete_collection()
        equal(sql(server, "SELECT count(*) FROM langchain_pg_embedding"), [["0"]])


def test_langchain_pgvectorstore(program):
    with start(program) as server:
        engine = PGEngine.from_connection_string(url(server).replace("://", "+asyncpg://"))
        hybrid = HybridSearchConfig(tsv_column="words", fusion_function=reciprocal_rank_fusion)
        engine.init_vectorstore_table("docs", 3, metadata_columns=[Column("n", "INTEGER")], hybrid_search_config=hybrid)
        store = PGVectorStore.create_sync(engine, Circle(), "docs", metadata_columns=["n"], index_query_options=HNSWQueryOptions(ef_search=80))
        both = PGVectorStore.create_sync(engine, Circle(), "docs", metadata_columns=["n"], hybrid_search_config=hybrid)
        ids = both.add_texts(TEXTS, [{"n": i} for i in range(COUNT)])
        for index in (IVFFlatIndex(name="lists", lists=4), HNSWIndex(name="near", m=8)):
            store.apply_vector_index(index)
            expect(store.is_valid_index(index.name), index.name)
            equal(contents(store.similarity_search("50.2", k=3)), [50, 51, 49])
            equal(contents(store.similarity_search("50.2", k=2, filter={"n": {"$gt": 180}})), [181, 182])
            index_was_used(server, index.name)
            store.reindex(index.name)
            store.drop_vector_index(index.name)
        both.apply_hybrid_search_index()
        hybrid.fts_query = "zebras"
        equal(sorted(contents(both.similarity_search("50.2", k=2))), [50, 150])
        store.delete([ids[50]])
        equal(contents(store.similarity_search("50.2", k=1)), [51])
        asyncio.run(engine.close())


def test_langchain_chat_history(program):
    with start(program) as server, psycopg.connect(url(server)) as db:
        PostgresChatMessageHistory.create_tables(db, "chat")
        history = PostgresChatMessageHistory("chat", "00000000-0000-0000-0000-000000000001", sync_connection=db)
        history.add_messages([HumanMessage("question"), AIMessage("answer")])
        equal([message.content for message in history.messages], ["question", "answer"])


class State(TypedDict):
    steps: Annotated[list[str], operator.add]


def test_langgraph_checkpoints(program):
    graph = StateGraph(State).add_sequence([("plan", lambda _: {"steps": ["plan"]}), ("act", lambda _: {"steps": ["act"]})])
    graph.add_edge(START, "plan")
    thread = {"configurable": {"thread_id": "1"}}
    with start(program) as server:
        with PostgresSaver.from_conn_string(url(server)) as saver:
            saver.setup()
            equal(graph.compile(saver, interrupt_before=["act"]).invoke({"steps": ["ask"]}, thread), {"steps": ["ask", "plan"]})
        with PostgresSaver.from_conn_string(url(server), pipeline=True) as saver:
            equal(graph.compile(saver).invoke(None, thread), {"steps": ["ask", "plan", "act"]})
            equal([state.metadata["step"] for state in saver.list(thread)], [2, 1, 0, -1])
            equal(len(list(saver.list(None, filter={"source": "input"}))), 1)
            saver.delete_thread("1")
            equal(saver.get_tuple(thread), None)


def test_langgraph_store(program):
    for settings in ({"kind": "hnsw"}, {"kind": "hnsw", "vector_type": "halfvec", "m": 8}, {"kind": "ivfflat", "nlist": 2}):
        index = {"dims": 3, "embed": Circle(), "fields": ["text"], "ann_index_config": settings}
        with start(program) as server, PostgresStore.from_conn_string(url(server), index=index, ttl={"default_ttl": 60}) as store:
            store.setup()
            for i in range(0, COUNT, 10):
                store.put(("user", "odd" if i % 20 else "even"), str(i), {"text": TEXTS[i], "n": i})
            sql(server, "VACUUM")
            equal([item.key for item in store.search(("user",), query="52", limit=3)], ["50", "60", "40"])
            equal([item.key for item in store.search(("user", "even"), query="52", limit=2, filter={"n": {"$ne": 60}})], ["40", "80"])
            store.delete(("user", "odd"), "50")
            equal([item.key for item in store.search(("user",), query="52", limit=1)], ["60"])
            equal(store.get(("user", "even"), "40").value["n"], 40)
            equal(store.list_namespaces(), [("user", "even"), ("user", "odd")])
            equal(store.sweep_ttl(), 0)


def test_llama_index(program):
    for half in (False, True):
        with start(program) as server:
            store = LlamaStore.from_params(
                host="127.0.0.1", port=server.port, database="postgres", user="postgres", password="", table_name="docs", embed_dim=3,
                hybrid_search=True, use_halfvec=half, use_jsonb=half, indexed_metadata_keys={("n", "integer")},
                hnsw_kwargs={"hnsw_m": 8, "hnsw_ef_construction": 32, "hnsw_ef_search": 50,
                             "hnsw_dist_method": "halfvec_cosine_ops" if half else "vector_cosine_ops"})
            store.add([TextNode(id_=str(i), text=TEXTS[i], embedding=vector(TEXTS[i]), metadata={"n": i}) for i in range(0, COUNT, 5)])
            sql(server, "VACUUM")

            def found(store=store, **more):
                return numbers(node.text for node in store.query(VectorStoreQuery(vector("51"), similarity_top_k=2, **more)).nodes)

            equal(found(), [50, 55])
            equal(found(filters=MetadataFilters(filters=[MetadataFilter(key="n", value=180, operator=FilterOperator.GT)])), [185, 190])
            equal(found(mode="hybrid", query_str="zebras"), [50, 55, 150])
            store.delete_nodes(["50"])

            async def asynchronously(store=store):
                result = await store.aquery(VectorStoreQuery(vector("51"), similarity_top_k=2))
                await store.close()
                return result.ids

            equal(asyncio.run(asynchronously()), ["55", "45"])
            index_was_used(server, "data_docs_embedding_idx")


if __name__ == "__main__":
    main()
