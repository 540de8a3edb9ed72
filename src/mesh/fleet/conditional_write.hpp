// A queued write of a file that the nodes of one machine share.
#pragma once

#include <string>
#include <utility>

#include "base/files/write_queue.hpp"
#include "state/state_dir.hpp"

namespace p2p {

/// The write fails with `conflict` unless the file still has the content `expected`. A missing file counts as empty.
[[nodiscard]] inline WriteQueue::Write write_if_unchanged(const StateDir& state, std::string file,
                                                          Secret expected, Secret text) {
  return [&state, file = std::move(file), expected = std::move(expected), text = std::move(text)] {
    return state.update(file, [&](std::string_view old) -> Result<Secret> {
      if (old != expected.reveal())
        return fail(Errc::conflict, "another node of this machine has changed " + file);
      return text.clone();
    });
  };
}

}  // namespace p2p
