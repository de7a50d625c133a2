/** A filter that says how many there are of each value; one that came by a link and of which there is none stays visible. */
import { number } from "../format/counts.ts";

type Props = { label: string; value: string; counts: Readonly<Record<string, number>>; set: (value: string) => void };

export function FacetSelect({ label, value, counts, set }: Props) {
  const known = value === "" || Object.hasOwn(counts, value) ? counts : { ...counts, [value]: 0 };
  return (
    <label>
      {label}
      <select value={value} onChange={({ target }) => set(target.value)}>
        <option value="">any</option>
        {Object.entries(known).map(([name, count]) => (
          <option key={name} value={name}>
            {name} ({number(count)})
          </option>
        ))}
      </select>
    </label>
  );
}
