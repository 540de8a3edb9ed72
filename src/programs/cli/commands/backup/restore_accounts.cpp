#include "cli/commands/backup/restore_accounts.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "cli/commands/backup/layout.hpp"
#include "launcher/account_files.hpp"
#include "launcher/actions.hpp"
#include "launcher/data_folder.hpp"

namespace p2p::backup {
namespace {

std::string path_through(const UniqueFd& folder) { return "/proc/self/fd/" + std::to_string(folder.get()); }

/// `text` with the real path in place of the one through `folder`.
std::string with_real_path(std::string text, const UniqueFd& folder, const std::string& path) {
  const std::string through = path_through(folder);
  return text.starts_with(through) ? text.replace(0, through.size(), path) : path + ": " + text;
}

std::unexpected<Error> data_failure(const Error& error, const UniqueFd& folder, const std::string& path) {
  return fail(error.code(), with_real_path(error.message(), folder, path));
}

}  // namespace

AccountRestore::~AccountRestore() {
  for (const Account& account : accounts_) {
    const launcher::ActingAs acting(account.user);
    if (!account.folder.is_interrupted()) (void)account.folder.tidy();  // the next restore tries again
  }
}

Result<void> AccountRestore::prepare(const launcher::Request& service, const Tree& tree) {
  const std::string path = launcher::names_of(service).state_folder;
  const launcher::Outcome<bool> had_units = launcher::stop_units_of(service);
  if (!had_units)
    return fail(Errc::unavailable, service.service + ": cannot be stopped: " + had_units.error());
  if (*had_units) stopped.push_back(service.service);
  const launcher::Outcome<launcher::UserIds> user = launcher::provide_data_folder(service);
  if (!user) return fail(Errc::unavailable, service.service + ": " + user.error());
  if (auto room = check_room(path, tree.bytes, path); !room) return room;
  UniqueFd data(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!data) return system_failure(path, "open");
  const launcher::ActingAs acting(*user);
  (void)::fchmod(data.get(), S_IRWXU);
  (void)::unlinkat(data.get(), launcher::restore_folder_name,
                   0);  // unless it is the folder that it should be
  Result<RestoreFolder> folder = RestoreFolder::open(path_through(data));
  if (!folder) return data_failure(folder.error(), data, path);
  Account& account = accounts_.emplace_back(Account{path, *user, std::move(data), *std::move(folder)});
  if (auto settled = account.folder.settle(); !settled)
    return data_failure(settled.error(), account.data, path);
  Result<UniqueFd> incoming = account.folder.begin();
  if (!incoming) return data_failure(incoming.error(), account.data, path);
  account.incoming = *std::move(incoming);
  return {};
}

Result<void> AccountRestore::unpack(int archive, Contents& contents) {
  if (contents.accounts.empty()) return {};
  const launcher::ActingAs root(launcher::UserIds{});
  std::erase_if(contents.accounts, [&contents](const auto& account) {
    return contents.lost.contains(std::string(accounts_folder) + '/' + account.first) &&
           launcher::has_files(launcher::state_root + ('/' + account.first)) != false;
  });
  std::vector<Destination> destinations;
  for (const auto& [name, tree] : contents.accounts) {
    const launcher::Outcome<launcher::Request> service = launcher::parse_folder_name(name);
    if (!service) return bad_entry(name, service.error());
    // A program without data keeps running.
    if (tree.entries.empty() && launcher::has_files(launcher::names_of(*service).state_folder) == false)
      continue;
    if (auto prepared = prepare(*service, tree); !prepared) return prepared;
    destinations.push_back({&tree, path_through(accounts_.back().incoming), accounts_.back().user});
  }
  if (destinations.empty()) return {};
  if (auto unpacked = unpack_trees(archive, destinations); !unpacked) {
    for (const Account& account : accounts_)
      if (unpacked.error().message().starts_with(path_through(account.incoming) + '/'))
        return data_failure(unpacked.error(), account.incoming, account.path);
    return unpacked;
  }
  for (const Account& account : accounts_)
    if (auto synced = account.folder.sync_incoming(); !synced)
      return data_failure(synced.error(), account.data, account.path);
  return {};
}

Result<void> AccountRestore::put_in_place() {
  for (Account& account : accounts_) {
    const launcher::ActingAs acting(account.user);
    // Nobody knows whether the present data has worked, so nothing that earlier restores have set aside is deleted.
    const Result<void> exchanged = account.folder.exchange(/*was_running=*/false);
    const Result<RestoreFolder::Settled> settled = account.folder.settle();
    if (!settled) return data_failure(settled.error(), account.data, account.path);
    if (!settled->is_replaced)
      return data_failure(
          exchanged ? Error(Errc::conflict, "another process has changed the folder") : exchanged.error(),
          account.data, account.path);
    if (!settled->former.empty())
      replaced.push_back(with_real_path(settled->former, account.data, account.path));
  }
  return {};
}

}  // namespace p2p::backup
