/** A resume accepts the loss of a service only if the user has selected it by name. */
type Props = { lost: readonly string[]; accepted: readonly string[]; onChange: (accepted: string[]) => void };

export const AcceptLoss = ({ lost, accepted, onChange }: Props) =>
  lost.map((name) => (
    <label key={name} className="check">
      <input
        type="checkbox"
        checked={accepted.includes(name)}
        onChange={({ target }) => onChange(lost.filter((it) => (it === name ? target.checked : accepted.includes(it))))}
      />
      <span className="break">
        Accept the loss of <bdi>{name}</bdi> on all hosts
      </span>
    </label>
  ));
