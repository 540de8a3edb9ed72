// Errors that stand for an unexpected exception in a service: method_failed with `"unexpected": true` in the detail.
//
// The text of such an error may hold anything, such as SQL with its values. The SDK that catches the exception sets the
// member, and it stays with the error through nested calls and across nodes. Services get the text. The node that responds
// to an HTTP caller decides whether that caller does (docs/adr/0094-exceptions-are-hidden-at-the-edge.md).
//
// The reason why a service cannot start is quoted in other texts, so there a heading marks where the exception begins.
#pragma once

#include <string>
#include <string_view>

#include <p2p/context.hpp>
#include <p2p/error.hpp>

namespace p2p {

inline constexpr std::string_view exception_heading = "unexpected exception: ";

/// Cuts the text at `exception_heading`, and refers to the log instead.
[[nodiscard]] std::string without_exception(std::string text);

/// The same for every string of a document, unless that role may read logs.
[[nodiscard]] Value without_exceptions(Value document, Role reader);

/// Also true for the error of `emit` that repeats a subscriber's exception.
[[nodiscard]] bool is_unexpected(const Error& error);

/// Marks the error if its code is method_failed.
[[nodiscard]] Error as_unexpected(Error error);

/// For an error from a node of 1.5.0, which marks none. There, an exception has `type` in Python and Node.js, and no detail
/// in C++. A deliberate method_failed that looks the same is marked too.
[[nodiscard]] Error with_inferred_mark(Error error);

}  // namespace p2p
