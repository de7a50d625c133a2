create index attempts_refused on attempts (fleet)
  where n = 0 and failure_class in ('unresolved_reference', 'disk_full') and not is_replaced;
drop index attempts_unresolved;
