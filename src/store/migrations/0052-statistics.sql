-- PostgreSQL keeps a list of a column's common values. When the list holds all that it saw, it expects no row of any other:
-- so of each new rollout and fleet, whose targets it then joins by comparing each with all. With a list of one it expects
-- the average of the others (store/statistics.ts).
alter table targets alter fleet set statistics 1, alter n set statistics 1;
alter table attempts alter fleet set statistics 1, alter n set statistics 1;
alter table offers alter fleet set statistics 1, alter n set statistics 1;
analyze targets, attempts, offers;
