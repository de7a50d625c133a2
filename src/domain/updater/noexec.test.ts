import { expect, test } from "vitest";
import { noexecMountIn } from "./noexec.ts";

const MOUNTS = String.raw`21 26 0:20 / /var/lib/kubelet rw,relatime - ext4 /dev/sda1 rw
26 1 8:1 / / ro,relatime shared:1 - ext2 /dev/root ro
27 26 8:2 / /var rw,nosuid,nodev,noexec shared:2 - ext4 /dev/sda1 rw
28 26 8:3 / /my\040disk rw,noexec - ext4 /dev/sdb rw
29 26 8:4 / /opt rw,noexec - ext4 /dev/sdc rw
30 29 8:5 / /opt rw - ext4 /dev/noexec rw
`;

test.each([
  ["/var", "/var"],
  ["/var/lib/myriarch/otelcol", "/var"],
  ["/my disk/otelcol", "/my disk"],
  ["/var/lib/kubelet/pods", undefined],
  ["/various", undefined],
  ["/opt/otelcol", undefined],
])("the noexec mount of %s is %s", (path, mount) => {
  expect(noexecMountIn(MOUNTS, path)).toBe(mount);
});
