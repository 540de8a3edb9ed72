// InheritedVersions: the versions of services that keep a default of release 1.5.0 until they are deployed again. One list is
// for the node's account (docs/adr/0091-every-service-has-its-own-account.md), and one for InheritedTypes.
//
// A version is the hash of its package, or `by_hand`. The file has a line "SERVICE VERSION" for each, followed by " renewed"
// while a rollout tries that version with the new default.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace p2p {

/// How far the rollout is that deploys a service again, as one node sees it.
enum class Renewal : std::uint8_t { none, begun, succeeded, undone };

class InheritedVersions {
 public:
  static constexpr const char* by_hand = "by-hand";

  /// `save` gets the text of the file after each change.
  InheritedVersions(std::string_view text, std::function<void(const std::string&)> save);

  [[nodiscard]] bool keeps(const std::string& service, const std::string& version) const;
  [[nodiscard]] bool is_being_renewed(const std::string& service) const;
  [[nodiscard]] std::set<std::string> services() const;
  /// Those for which `keeps` is true.
  [[nodiscard]] std::set<std::string> kept_versions(const std::string& service) const;

  /// A rollout brings this version, so it gets its own account for now. False if it had no other.
  bool begin_renewal(const std::string& service, const std::string& version);
  /// The rollout has succeeded. If it has renewed a version, the earlier ones no longer get the node's account either.
  void confirm_renewal(const std::string& service);
  /// The rollout is being rolled back. False if it had renewed nothing.
  bool undo_renewal(const std::string& service);
  /// The one of those three that `step` calls for. Returns whether the service has to be loaded again.
  bool follow_renewal(const std::string& service, Renewal step, const std::string& version);
  /// The version has left the node's account in another way, or has been removed. One that is being renewed stays.
  void forget(const std::string& service, const std::string& version);

 private:
  enum class State { kept, renewed };
  using Key = std::pair<std::string, std::string>;  // service and version

  void save() const;

  mutable std::mutex mutex_;
  std::map<Key, State> versions_;
  std::function<void(const std::string&)> save_;
};

struct AccountPolicy;
class Log;

struct InheritedList {
  const char* file;                             ///< in the node's folder, with a leading slash
  const char* what;                             ///< for messages: "account"
  std::string (*survey)(const AccountPolicy&);  ///< returns the text of a new file
};

/// Reads the file. A node that has run before and lacks it has been upgraded, so the services that it has are inherited.
[[nodiscard]] std::shared_ptr<InheritedVersions> open_inherited_versions(const AccountPolicy& policy,
                                                                         Log& log, const InheritedList& list);
[[nodiscard]] std::shared_ptr<InheritedVersions> open_inherited_accounts(const AccountPolicy& policy,
                                                                         Log& log);
/// The version in the service's folder. Reads the disk.
[[nodiscard]] std::string installed_version(const std::string& services_dir, const std::string& service);

}  // namespace p2p
