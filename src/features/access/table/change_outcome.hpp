// Errors of changes to the cluster that say what was and was not done.
//
// Threads: any.
#pragma once

#include <functional>
#include <string>

#include "base/files/transient_error.hpp"
#include "base/result.hpp"

namespace p2p {

template <class T>
using AccessDone = std::move_only_function<void(Result<T>)>;

/// The error of a later step of a change. `outcome`: what is done, what is not, and what to do.
[[nodiscard]] inline Error partly_done(const Error& error, const std::string& outcome) {
  Error whole(error.code(), error.message() + "; " + outcome, error.detail());
  if (whole.detail()["sent"] == Value(false))
    whole.with("sent", true);  // clients must not repeat the request by themselves
  return whole.with("partly_done", true);
}

/// For a grant that did not outlast its own confirmation, in which a restored coordinator may learn of removals.
[[nodiscard]] inline std::unexpected<Error> removed_meanwhile(const std::string& user) {
  return fail(
      Errc::conflict,
      "the user " + user +
          " was removed, either while this request ran or before the coordinator was restored from a backup",
      Value{{"hint",
             "add the user again if needed; after a restore, 'p2p_admin status' shows which users were "
             "removed"}});
}

/// Adds to the error about a full disk that nothing was changed, unless it is `partly_done`.
template <class T>
[[nodiscard]] Result<T> with_change_outcome(Result<T> result) {
  if (result || !is_full_disk(result.error()) || result.error().detail()["partly_done"] == Value(true))
    return result;
  return fail(result.error().code(), result.error().message() + "; nothing was changed",
              result.error().detail());
}

}  // namespace p2p
