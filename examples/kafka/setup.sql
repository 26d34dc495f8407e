-- SPDX-License-Identifier: Apache-2.0
CREATE ROLE shop LOGIN REPLICATION PASSWORD 'secret';
CREATE DATABASE shop OWNER shop;
CREATE DATABASE mirror OWNER shop;
\connect shop
SET ROLE shop;
CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL);
CREATE TABLE orders (id bigint PRIMARY KEY, customer int REFERENCES customers, total numeric(10, 2));
INSERT INTO customers VALUES (1, 'Ada'), (2, 'Grace');
INSERT INTO orders VALUES (1, 1, 19.99), (2, 2, 5.00);
