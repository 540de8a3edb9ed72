// Whether the method of a failed call may have run: the member `sent` of the error's detail.
//
//   false    it has not run, so the call can be repeated
//   true     it may have run
//   absent   it has run, and the error is its own
//
// The one who refuses or ends a call sets it, for errors with HTTP status 502, 503 and 504: clients repeat these.
// In an error that leaves a method it is about a call that the method has made, or about its lack of memory. There it is
// removed, or becomes true for `overloaded` and `draining`: without it these mean that the method refuses the call itself.
#pragma once

#include <optional>

#include <p2p/error.hpp>

namespace p2p {

/// Whether errors with this code have the member.
[[nodiscard]] bool tells_whether_it_ran(Errc code) noexcept;

/// nullopt: absent.
[[nodiscard]] std::optional<bool> may_have_run(const Error& error);

/// Sets the member, unless the code has none.
[[nodiscard]] Error with_may_have_run(Error error, bool may_have_run);
[[nodiscard]] Error as_error_of_method(Error error);

}  // namespace p2p
