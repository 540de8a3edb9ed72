// The part of ServicesFolder that finds out whether a service has data.
#include <unistd.h>

#include "base/threads/pool_job.hpp"
#include "host/launcher_client.hpp"
#include "hosting/accounts/account_record.hpp"
#include "hosting/services_folder.hpp"
#include "hosting/tasks/remembered_name.hpp"
#include "launcher/data_folder.hpp"

namespace p2p {
namespace {

/// Whether the folder under the node's account has files; none if the folder of the service's own account decides.
launcher::Outcome<std::optional<bool>> look_in_shared_folder(const AccountPolicy& policy,
                                                             const std::string& folder,
                                                             const std::string& name, bool is_running) {
  const AccountRecord record(policy, folder);
  if (record.exists()) return std::nullopt;
  const launcher::Outcome<bool> found = launcher::has_files(AccountRecord(policy, name).old_data());
  if (!found) return std::unexpected(found.error());
  // The account's folder can outlast the record, for example when the node's state was deleted.
  const bool may_have_account = !is_running && can_have_units(policy) && is_launcher_running() &&
                                ::access((record.path() + ".former").c_str(), F_OK) != 0;
  return *found || !may_have_account ? std::optional(*found) : std::nullopt;
}

}  // namespace

/// A folder that cannot be checked may have data.
void ServicesFolder::look_before_update(const std::string& folder, Job done) {
  look_for_data(folder, [this, folder, done = std::move(done)](const Result<DataLook>& found) mutable {
    if (!found) registry_.note_data(folder, true);
    done();
  });
}

void ServicesFolder::look_for_data(const std::string& folder, DataDone done) {
  done = [this, folder, take = std::move(done)](Result<DataLook> found) mutable {
    if (found) registry_.note_data(folder, found->has_files, found->is_disk_full);
    take(std::move(found));
  };
  const ServiceSlot* const slot = registry_.find_folder(folder);
  const auto look = [policy = settings_.accounts, folder,
                     name = slot == nullptr || slot->service.empty() ? folder : slot->service,
                     is_running = slot != nullptr && slot->running != nullptr] {
    const std::string former = is_running || name != folder ? "" : remembered_name(policy, folder);
    return look_in_shared_folder(policy, folder, former.empty() ? name : former, is_running);
  };
  run_on_pool(
      loop_, alive_, look,
      [this, folder, done = std::move(done)](const launcher::Outcome<std::optional<bool>>& shared) mutable {
        if (!shared) return done(fail(Errc::unavailable, shared.error()));
        if (const std::optional<bool> found = *shared) return done(DataLook{.has_files = *found});
        ask_launcher(
            loop_, {launcher::Verb::data, settings_.accounts.port, folder},
            [alive = std::weak_ptr(alive_),
             respond = std::move(done)](const launcher::Outcome<launcher::Answer>& answer) mutable {
              if (alive.expired()) return;
              if (!answer) return respond(fail(Errc::unavailable, answer.error()));
              respond(DataLook{
                  .has_files = answer->has_data, .is_costly = true, .is_disk_full = answer->is_disk_full});
            });
      });
}

}  // namespace p2p
