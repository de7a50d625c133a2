-- It is asked for each target, and most targets change no configuration. The answer to a null was null before, after a query.
alter function missing_components(bytea, text, bytea) strict;
