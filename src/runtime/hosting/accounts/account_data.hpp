// The data of a service that changes its account: it is copied to the new one, and the node records that (AccountRecord).
//
// The copy is made when the old version has stopped, and counts once the new one has started. Until then the old
// data_dir is the valid one, and every attempt copies it again.
#pragma once

#include <chrono>
#include <string>

#include "base/log/log.hpp"
#include "framework/service_instance.hpp"
#include "hosting/accounts/account_record.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

/// How much longer the first start under its own account may take; zero if there is nothing to copy. Fails if the copy cannot
/// succeed, so that the old version is not stopped for it. Run it on the pool.
[[nodiscard]] HostingResult<std::chrono::milliseconds> time_for_copy(const AccountRecord& record);
/// The same for a return to the node's account. The node cannot see the data, so it goes by the outdated folder.
[[nodiscard]] std::chrono::milliseconds time_for_return(const AccountRecord& record);

struct AccountChange {
  Loop& loop;
  Log& log;
  AccountPolicy policy;
  std::string folder, name;
  std::string version{};  ///< as in InheritedVersions
};

/// For ServiceInstance::around_initialize. Each copies the data, awaits `initialize`, and updates the record.
[[nodiscard]] Task<> start_in_own_account(AccountChange change, detail::Runtime& runtime, Task<> initialize);
[[nodiscard]] Task<> start_in_node_account(AccountChange change, detail::Runtime& runtime, Task<> initialize);

}  // namespace p2p
