// AdminWork: counts the calls of administrators that run a command in one instance of `system`. A restart of the service
// would end them, so an operator may restart it only when there are none. From then on the instance is closed: a call that
// was already on its way is refused, rather than started and then ended.
//
//   const AdminWork::Entry entry = admin_work.begin(context.caller.role);
//
// Threads: the home loop.
#pragma once

#include <memory>

#include <p2p/context.hpp>
#include <p2p/error.hpp>

namespace system_service {

class AdminWork {
 public:
  /// The call counts as long as this exists.
  using Entry = std::shared_ptr<const void>;

  /// Calls of other roles are not counted. Throws unavailable while it is closed.
  [[nodiscard]] Entry begin(p2p::Role role) const {
    if (role != p2p::Role::admin) return nullptr;
    if (is_closed_)
      throw p2p::Error(p2p::Errc::unavailable,
                       "the service `system` is being restarted, so the command was not run; try again",
                       p2p::Value{{"retry_after", 1}});
    return entries_;
  }
  [[nodiscard]] bool is_running() const noexcept { return entries_.use_count() > 1; }
  void set_closed(bool is_closed) noexcept { is_closed_ = is_closed; }

 private:
  Entry entries_ = std::make_shared<int>();
  bool is_closed_ = false;
};

}  // namespace system_service
