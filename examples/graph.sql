-- SPDX-License-Identifier: Apache-2.0
-- A stored graph and a graph over tables, each joined with SQL:
--     dbaspot shell :memory: < examples/graph.sql

SELECT create_graph('rail');
SELECT * FROM cypher('rail', $$
    CREATE (paris:City {name: 'Paris'})-[:LINE {km: 430}]->(lyon:City {name: 'Lyon'}),
           (lyon)-[:LINE {km: 150}]->(geneva:City {name: 'Geneva'}),
           (geneva)-[:LINE {km: 320}]->(milan:City {name: 'Milan'}),
           (lyon)-[:LINE {km: 310}]->(:City {name: 'Turin'})-[:LINE {km: 140}]->(milan)
$$) AS (nothing agtype);

-- The routes with the fewest changes, and their lengths.
SELECT * FROM cypher('rail', $$
    MATCH route = allShortestPaths((:City {name: 'Paris'})-[:LINE*]-(:City {name: 'Milan'}))
    UNWIND relationships(route) AS line
    RETURN [city IN nodes(route) | city.name], sum(line.km) AS km ORDER BY km
$$) AS (stops agtype, km int);

CREATE TABLE employee (id int PRIMARY KEY, name text, salary int, manager int);
INSERT INTO employee VALUES (1, 'Ada', 90, NULL), (2, 'Ben', 70, 1), (3, 'Cy', 60, 2), (4, 'Di', 65, 2);
SELECT declare_graph('staff');
SELECT add_vertex_table('staff', 'Employee', 'employee');
SELECT add_edge_table('staff', 'REPORTS_TO', 'employee', 'id', 'Employee', 'manager', 'Employee');

-- What each manager's whole organisation costs.
SELECT boss, sum(salary) AS payroll
FROM cypher('staff', $$
    MATCH (member:Employee)-[:REPORTS_TO*]->(boss) RETURN member.id, boss.name
$$) AS chain (member int, boss text)
JOIN employee ON id = member
GROUP BY boss ORDER BY boss;
