-- SPDX-License-Identifier: Apache-2.0
-- Hybrid search, from text to ranked results. It needs the model minilm; see docs/vectors.md.
CREATE EXTENSION IF NOT EXISTS vector;
CREATE TABLE article (id int PRIMARY KEY, body text NOT NULL, embedding vector(384));
CREATE INDEX ON article USING hnsw (embedding vector_cosine_ops);
CREATE INDEX ON article USING gin (to_tsvector('english', body));

INSERT INTO article
SELECT id, body, embed('minilm', body)
FROM (VALUES (1, 'Reset a forgotten password from the sign-in page.'),
             (2, 'Invoices are sent on the first day of each month.'),
             (3, 'Error E4012 means that the card was declined.'),
             (4, 'Parcels usually arrive within three working days.'),
             (5, 'You can get your money back for thirty days.')) AS given (id, body);

-- Reciprocal rank fusion: a row scores for its rank by meaning, and for its rank by words.
CREATE FUNCTION search(question text) RETURNS TABLE (id int, body text, score numeric) STABLE AS $$
    WITH by_meaning AS (
        SELECT id, embedding <=> embed('minilm', question) AS distance
        FROM article ORDER BY distance LIMIT 20
    ), by_words AS (
        SELECT id, ts_rank(to_tsvector('english', body), words) AS weight
        FROM article, websearch_to_tsquery('english', question) AS words
        WHERE to_tsvector('english', body) @@ words ORDER BY weight DESC LIMIT 20
    ), ranks AS (
        SELECT id, rank() OVER (ORDER BY distance) FROM by_meaning
        UNION ALL
        SELECT id, rank() OVER (ORDER BY weight DESC) FROM by_words
    )
    SELECT id, body, round(sum(1.0 / (60 + rank)), 4) AS score
    FROM ranks JOIN article USING (id) GROUP BY id, body ORDER BY score DESC
$$ LANGUAGE sql;

SELECT * FROM search('How do refunds work?') LIMIT 1;
SELECT * FROM search('E4012') LIMIT 1;
