#include "control/crash_log.hpp"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/known_secrets.hpp"
#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr int crash_save_retry_ticks = 10;

}  // namespace

// The limits leave room for masks, which may be longer than their secrets.
constexpr std::array service_crash_fields{
    field<&ServiceCrash::node_id>("node_id").only_in_responses(),
    field<&ServiceCrash::folder>("folder").only_in_storage().length(0, 255),
    field<&ServiceCrash::number>("number", "Counts the crashes of this service on this node")
        .range(1, INT32_MAX)
        .required(),
    field<&ServiceCrash::at>("at").required(),
    field<&ServiceCrash::package>("package", "The deployed version; null for a folder that was not deployed")
        .length(0, 64),
    field<&ServiceCrash::reason>("reason").length(0, 4000),
    field<&ServiceCrash::was_starting>("starting", "It failed before it was ready"),
    field<&ServiceCrash::is_out_of_memory>("out_of_memory", "It was killed at its limit of memory"),
    field<&ServiceCrash::exit_status>("exit_status").range(0, 255),
    field<&ServiceCrash::signal>("signal", "The number of the signal that killed it").range(0, 255),
    field<&ServiceCrash::last_lines>("last_lines", "Of its output; a line that was cut ends with three dots")
        .length(0, 2000)
        .items(0, 50)};
constinit const DocumentType ServiceCrash::document =
    document_type<ServiceCrash>(service_crash_fields, {.response_name = "ServiceCrash"});

constexpr std::array crash_list_fields{
    field<&CrashList::crashes>("crashes").required().items(0, CrashLog::max_per_node),
    field<&CrashList::warning>("warning").length(0, 4000).omit_empty()};
constinit const DocumentType CrashList::document = document_type<CrashList>(crash_list_fields);

CrashLog::CrashLog(const StateDir& state, std::string path, Executor* loop)
    : state_(state), path_(std::move(path)), writes_(loop) {
  load();
}

void CrashLog::add(ProcessCrash crash, WallTime now) {
  ServiceCrash added{.folder = crash.folder,
                     .number = 1,
                     .at = now,
                     .reason = std::move(crash.reason),
                     .was_starting = crash.was_starting,
                     .is_out_of_memory = crash.is_out_of_memory,
                     .exit_status = crash.exit.status,
                     .signal = crash.exit.signal,
                     .last_lines = std::move(crash.last_lines)};
  if (!crash.package.empty()) added.package = crash.package;
  for (const ServiceCrash& earlier : file_.crashes)
    if (earlier.folder == crash.folder) added.number = earlier.number + 1;
  file_.crashes.push_back(std::move(added));
  make_room(crash.folder);
  save();
}

/// A service in a crash loop must not displace the only crash of another one.
void CrashLog::make_room(const std::string& folder) {
  std::map<std::string, std::size_t> counts;
  std::size_t most = 0;
  for (const ServiceCrash& each : file_.crashes) most = std::max(most, ++counts[each.folder]);
  const bool has_too_many = counts[folder] > max_per_service;
  if (!has_too_many && file_.crashes.size() <= max_per_node) return;
  file_.crashes.erase(std::ranges::find_if(file_.crashes, [&](const ServiceCrash& each) {
    return has_too_many ? each.folder == folder : counts[each.folder] == most;
  }));
}

void CrashLog::tick() {
  if (ticks_until_retry_ > 0 && --ticks_until_retry_ == 0) save();
}

/// Masks again, because a value may have become a secret since.
CrashList CrashLog::of(const std::string& folder) const {
  const SecretScope secrets(folder);
  CrashList list{.warning = save_error_.empty() ? read_error_ : save_error_};
  for (ServiceCrash crash : file_.crashes) {
    if (crash.folder != folder) continue;
    crash.reason = masked_text(std::move(crash.reason));
    for (std::string& line : crash.last_lines) line = masked_text(std::move(line));
    list.crashes.push_back(std::move(crash));
  }
  return list;
}

void CrashLog::load() {
  const Result<Secret> text = state_.read(path_);
  if (!text && text.error().code() == Errc::not_found) return;
  const Result<Value> stored = text ? json::parse(text->reveal()) : fail(text.error());
  Result<CrashList> read = stored ? from_stored<CrashList>(*stored) : fail(stored.error());
  if (read)
    file_ = *std::move(read);
  else
    read_error_ = fmt::format("crashes before the node's start are missing, because {} was unreadable: {}",
                              path_, read.error().message());
}

void CrashLog::save() {
  writes_.replace([&state = state_, path = path_,
                   text = json::dump(to_stored(file_))] { return state.write(path, text); },
                  [this](const Result<void>& written) {
                    save_error_.clear();
                    if (written) return;
                    save_error_ = "recent crashes are not saved, so a restart of the node would lose them: " +
                                  written.error().message();
                    ticks_until_retry_ = crash_save_retry_ticks;
                  });
}

}  // namespace p2p
