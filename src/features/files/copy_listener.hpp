// CopyListener: what the client's end of a copy learns while it runs, in either direction.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "files/copy_message.hpp"

namespace p2p {

struct CopyListener {
  /// `changed`, `unchanged` or `failed`, once for each entry. A change is reported when it is on disk.
  std::function<void(const CopyMessage& result, const std::string& diff)> on_result =
      [](const CopyMessage&, const std::string&) {};
  /// Further bytes of files have been transferred; `is_passed_on`: from another node.
  std::function<void(std::uint64_t bytes, bool is_passed_on)> on_bytes = [](std::uint64_t, bool) {};
  std::function<void(const std::string& text)> on_warning = [](const std::string&) {};
  /// The other node did not provide a file, so the client sends it.
  std::function<void(const std::string& why)> on_fallback = [](const std::string&) {};
};

}  // namespace p2p
