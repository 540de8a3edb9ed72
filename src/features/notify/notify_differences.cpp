#include "notify/notify_differences.hpp"

#include <algorithm>
#include <map>

namespace p2p {
namespace {

struct ComparedEntry {
  Value members{};  ///< null: there is no such entry
  bool has_url = false;
};

/// By their nouns and names.
std::map<std::string, ComparedEntry> compared_entries(const NotifyTable& table) {
  std::map<std::string, ComparedEntry> all;
  for (const NotifyReceiver& to : table.receivers) {
    Value members = to_response(to);
    std::erase_if(members.make_object(),
                  [](const Member& each) { return each.first == "name" || each.second == Value(""); });
    all["receiver " + to.name] = {std::move(members), !to.url.empty()};
  }
  for (const NotifyMute& mute : table.mutes)
    all["mute " + mute.name()] = {Value{{"until", to_response(mute)["until"]}, {"by", mute.by}}};
  for (const TableRows& kind : NotifyTable::rows())
    if (kind.member == "receivers" || kind.member == "mutes")
      for (const KeptValue& row : kind.member == "mutes" ? table.mutes.skipped : table.receivers.skipped)
        all[std::string(kind.noun) + ' ' + kind.name_of(row.value)] = {Value{{"unreadable", true}}};
  return all;
}

}  // namespace

void compare_notify_tables(const NotifyTable& before, const NotifyTable& after, Differences& differences,
                           bool keeps_urls) {
  auto olds = compared_entries(before), news = compared_entries(after);
  for (const auto& [name, entry] : news) olds.try_emplace(name);
  for (const auto& [name, old] : olds) {
    const ComparedEntry& next = news[name];
    differences.compare(name, old.members, next.members);
    if (next.members.is_null())
      differences.add_secret(name, "url", old.has_url, false, Differences::Action::remove);
    else if (!keeps_urls && std::ranges::count(after.written, name) > 0)
      differences.add_secret(name, "url", old.has_url, next.has_url,
                             old.members.is_null() ? Differences::Action::add : Differences::Action::change);
  }
}

}  // namespace p2p
