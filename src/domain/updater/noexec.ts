/** Reads Linux's mount table for file systems that allow no execution. */

const unescaped = (field: string): string =>
  field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCodePoint(Number.parseInt(octal, 8)));

/**
 * The mount point of `path`, if it is mounted `noexec`. `path` must not contain symbolic links. `mountinfo` is
 * `/proc/self/mountinfo`.
 */
export function noexecMountIn(mountinfo: string, path: string): string | undefined {
  const mounts = mountinfo.split("\n").flatMap((line) => {
    const [field, options = ""] = line.split(" ").slice(4, 6);
    const point = unescaped(field ?? "");
    const holdsPath = field !== undefined && (point === "/" || `${path}/`.startsWith(`${point}/`));
    return holdsPath ? [{ point, isNoexec: options.split(",").includes("noexec") }] : [];
  });
  // Of several mounts on one folder, the last is visible.
  const mount = mounts.toSorted((a, b) => a.point.length - b.point.length).at(-1);
  return mount?.isNoexec === true ? mount.point : undefined;
}
