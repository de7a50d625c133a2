/** SQL that makes the rows of an old standalone recording recent, where the server would otherwise delete or fail them. */
export const RESET_TIMES = {
  format3: "update public.departures set at = now();",
  // Throughput moves by whole hours, so that its minutes keep their order and never collide.
  format4: `
    set search_path = public;
    update agents set changed_at = now(), last_seen_at = now() where watched;
    update notifications set settled_at = now() where settled_at is not null;
    create temporary table shift as
      select hours * interval '1 hour' as span, hours * 3600000 as ms
        from (select floor(extract(epoch from now() - max(minute)) / 3600) as hours from flow_sums) age;
    update flow_history set at = at + span from shift;
    update fleet_delivery set minute = minute + span from shift;
    update flow_sums set minute = minute + span, fleets = (
      select jsonb_agg(sums || jsonb_build_object('minuteMs', (sums->'minuteMs')::numeric + ms,
        'fromMs', (sums->'fromMs')::numeric + ms, 'toMs', (sums->'toMs')::numeric + ms))
        from jsonb_array_elements(fleets) sums) from shift;`,
  format5: "update attempts set deadline_at = now() + interval '30 minutes' where phase = 'health_wait';",
};
