// Recognises files that a service manager has mounted for this program alone.
//
// Threads: any.
#pragma once

namespace p2p {

/// Whether the open file is on a read-only mount of its own: so systemd, Docker and Kubernetes hand over secrets, to
/// one service alone, with modes that say nothing (0440, 0444). The mount of / does not count: for a service of systemd
/// it is read-only, while others can write there.
[[nodiscard]] bool is_on_read_only_mount(int file);

}  // namespace p2p
