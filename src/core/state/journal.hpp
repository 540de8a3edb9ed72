// Journal: a file of the state directory that holds a JSON document and the changes since, one per line. Saving a change
// costs what the change does. The owner decides what a change means.
//
//   journal.has_room(change.size()) && allow_journals(state) ? journal.append(change) : journal.replace(whole());
//
// Release 1.2.0 reads only a file without changes; `allow_journals` is in cluster_keys.hpp.
//
// Threads: one at a time. Lifetime: the StateDir outlives it.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/json/json.hpp"
#include "state/state_dir.hpp"

namespace p2p {

class Journal {
 public:
  Journal(const StateDir& state, std::string file) : state_(&state), file_(std::move(file)) {}

  /// The document, and then its changes. A last one that a crash has cut short was never confirmed, and is left out.
  [[nodiscard]] static Result<Array> parse(std::string_view text, const json::Limits& limits = {});

  /// False before the first `replace`, after an error, and when the changes would outgrow the document.
  [[nodiscard]] bool has_room(std::size_t bytes) const noexcept { return size_ + bytes < max_size_; }
  /// Both take JSON without a line break, and are durable when they return.
  [[nodiscard]] Result<void> replace(std::string document);
  [[nodiscard]] Result<void> append(std::string change);

 private:
  const StateDir* state_;
  std::string file_;
  std::size_t size_ = 0, max_size_ = 0;
};

}  // namespace p2p
