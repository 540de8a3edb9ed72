// The data of a service that gets its own account: its old data_dir is copied in, and the node records that.
//
// The copy is made when the old version has stopped, and counts once the new one has started. Until then the old
// data_dir is the valid one, and every attempt copies it again.
#pragma once

#include <chrono>
#include <string>

#include "base/log/log.hpp"
#include "host/hosted_service.hpp"
#include "hosting/accounts/account_choice.hpp"
#include "net/loop/loop.hpp"

namespace p2p {

/// The file nodes/PORT/accounts/SERVICE: the service has run under its account, where its data is now.
class AccountRecord {
 public:
  static constexpr std::string_view folder_name = "accounts";

  AccountRecord(AccountPolicy policy, std::string service)
      : policy_(std::move(policy)), service_(std::move(service)) {}

  [[nodiscard]] std::string path() const { return folder() + '/' + service_; }
  /// Also true if that cannot be determined.
  [[nodiscard]] bool exists() const;
  [[nodiscard]] std::string own_data() const;
  [[nodiscard]] std::string old_data() const;

  /// A text that identifies the unfinished copy, and stays the same until `write`.
  [[nodiscard]] Result<std::string> begin_copy() const;
  [[nodiscard]] bool is_copying() const;
  [[nodiscard]] Result<void> write() const;
  /// The service has given up its account. The file becomes SERVICE.former, so that `backup` still mentions the data.
  [[nodiscard]] Result<void> retire() const;

 private:
  [[nodiscard]] std::string folder() const { return policy_.folder + '/' + std::string(folder_name); }
  [[nodiscard]] std::string copy_path() const { return folder() + "/." + service_ + ".copy"; }

  AccountPolicy policy_;
  std::string service_;
};

/// Also true for a folder that cannot be read.
[[nodiscard]] bool has_data(const std::string& folder);

/// How much longer the first start may take; zero if there is nothing to copy. Fails if the copy cannot succeed, so that
/// the old version is not stopped for it. Run it on the pool.
[[nodiscard]] HostingResult<std::chrono::milliseconds> time_for_copy(const AccountRecord& record);

struct FirstStart {
  Loop& loop;
  Log& log;
  AccountPolicy policy;
  std::string service;
};

/// Copies the old data_dir, awaits `initialize`, and writes the record. For HostedService::around_initialize.
[[nodiscard]] Task<> start_first_time(FirstStart start, detail::Runtime& runtime, Task<> initialize);

}  // namespace p2p
