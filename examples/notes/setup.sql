CREATE ROLE member LOGIN;

CREATE TABLE note (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    owner text NOT NULL DEFAULT dbaspot.request_attribute('claim.sub'),
    body text NOT NULL CHECK (length(body) <= 1000),
    is_public boolean NOT NULL DEFAULT false,
    written timestamptz NOT NULL DEFAULT now()
);
GRANT SELECT, INSERT, DELETE ON note TO member;

ALTER TABLE note ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON note USING (owner = dbaspot.request_attribute('claim.sub'));
CREATE POLICY published ON note FOR SELECT USING (is_public);
