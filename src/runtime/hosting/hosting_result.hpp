// HostingResult: a value, or a FailureReason. Returned by all steps of loading a service.
#pragma once

#include <expected>
#include <string>
#include <utility>

#include "framework/failure_reason.hpp"

namespace p2p {

template <class T>
using HostingResult = std::expected<T, FailureReason>;

/// `return failed_step("load", "the constructor threw an exception", "my_service/my.so");` `file` is relative
/// to the services folder.
[[nodiscard]] inline std::unexpected<FailureReason> failed_step(std::string step, std::string message,
                                                                std::string file = {}) {
  return std::unexpected(FailureReason{std::move(step), std::move(message), std::move(file), 0, 0, {}});
}
[[nodiscard]] inline std::unexpected<FailureReason> failed_step(FailureReason reason) {
  return std::unexpected(std::move(reason));
}

}  // namespace p2p
