-- SPDX-License-Identifier: Apache-2.0
CREATE FUNCTION trim_title() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.title := trim(NEW.title);
    RETURN NEW;
END $$;
CREATE TRIGGER trim_title BEFORE INSERT ON book FOR EACH ROW EXECUTE FUNCTION trim_title();
