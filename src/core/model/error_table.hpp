// The table of all errors, used by HTTP, RPC, the command line, /errors/{name} and the tests.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include <p2p/error.hpp>

namespace p2p {

struct ErrorEntry {
  Errc code;
  std::string_view name;   ///< "method_not_found"
  std::string_view title;  ///< "Method not found"
  int rpc_code;            ///< JSON-RPC code; 0 for errors that only HTTP has
  int http_status;
  int exit_code;      ///< of the command line
  bool is_retryable;  ///< whether the same request may succeed later; the response then has Retry-After
  std::string_view meaning;  ///< shown to users: what the error means
  std::string_view repair;   ///< shown to users: what to do about it
};

[[nodiscard]] const ErrorEntry& error_entry(Errc code) noexcept;
[[nodiscard]] std::optional<Errc> errc_of_name(std::string_view name) noexcept;
[[nodiscard]] std::span<const ErrorEntry> error_table() noexcept;

}  // namespace p2p
