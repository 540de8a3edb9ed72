// SsoCallback: the parameters with which an identity provider sends the browser back.
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace p2p {

struct SsoCallback {
  static constexpr std::size_t max_address_bytes = std::size_t{32} * 1024;  ///< nodes take codes of 8 KiB

  std::string state{}, code{}, iss{}, error{}, error_description{};  ///< all are valid UTF-8

  /// From a request's target, or an address that a user has pasted, perhaps with quotes or white space around it. Nothing
  /// unless it has a state, and a code or an error, each once.
  [[nodiscard]] static std::optional<SsoCallback> parse(std::string_view address);
};

}  // namespace p2p
