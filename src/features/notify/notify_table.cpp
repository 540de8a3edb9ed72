#include "notify/notify_table.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/definition_digest.hpp"
#include "model/documents/fields.hpp"
#include "model/rule.hpp"
#include "notify/webhook.hpp"

namespace p2p {

using namespace std::chrono_literals;

constexpr const char* title_row = "cluster";

constexpr std::array receiver_fields{
    field<&NotifyReceiver::name>("name").required().matching(
        &is_runbook_name, "up to 56 lower-case letters, digits, - and _, starting with a letter"),
    field<&NotifyReceiver::runbook>("runbook", "The runbook that gets each message; empty for a webhook"),
    field<&NotifyReceiver::on>("on")
        .one_of("failed|problem")
        .expected("failed, problem or both")
        .flag("--on")
        .omit_empty(),
    field<&NotifyReceiver::after>("after_ms", "How long a problem or its end must last; a minute by default")
        .range(1s, 1h)
        .flag("--after"),
    field<&NotifyReceiver::heartbeat>("heartbeat_ms", "Send only a heartbeat, at this interval")
        .zero_or(1s, 24h)
        .flag("--heartbeat"),
    field<&NotifyReceiver::url>("url", "The webhook, instead of `runbook`; it is never shown again").secret(),
    field<&NotifyReceiver::keeps_url>("keep_url", "Keeps the stored webhook, instead of `url`")
        .only_in_requests()
        .omit_empty(),
    field<&NotifyReceiver::format>("format",
                                   "What the webhook gets; `json` by default, and `get` only for a heartbeat")
        .one_of("json|discord|teams|google-chat|ntfy|get")
        .flag("--format")
        .when<&NotifyReceiver::has_format>(),
    field<&NotifyReceiver::skips_watched>("skip_watched", "Leave out jobs that a person has watched fail")
        .flag("--skip-watched")
        .omit_empty()};
constinit const DocumentType NotifyReceiver::document = document_type<NotifyReceiver>(
    receiver_fields, {.request_name = "ReceiverRequest", .rules = notify_request_rules});

constexpr std::array mute_fields{computed<&NotifyMute::name>("selection"), embedded<&NotifyMute::selection>(),
                                 field<&NotifyMute::until>("until").required(),
                                 field<&NotifyMute::by>("by").required()};
constinit const DocumentType NotifyMute::document = document_type<NotifyMute>(mute_fields);

constexpr std::array notify_table_fields{field<&NotifyTable::version>("version").required(),
                                         field<&NotifyTable::receivers>("receivers").required(),
                                         field<&NotifyTable::mutes>("mutes").required(),
                                         field<&NotifyTable::authors>("receiver_authors").omit_empty(),
                                         field<&NotifyTable::titles>("titles").omit_empty()};
constinit const DocumentType NotifyTable::document = document_type<NotifyTable>(notify_table_fields);

std::string NotifyReceiver::digest() const { return definition_digest(to_response(*this)); }

bool NotifyReceiver::wants(Event event) const { return on && std::ranges::count(*on, event) > 0; }

Result<void> NotifyReceiver::validate() {
  const auto invalid = [](const char* text) { return fail(Errc::invalid_params, text); };
  if (keeps_url && !(url.empty() && runbook.empty()))
    return invalid("keep_url: omit url and runbook with it");
  if (!keeps_url && url.empty() == runbook.empty())
    return invalid("url and runbook: give exactly one of them");
  if (const auto hook = Webhook::parse(url, format); !hook && !url.empty()) return fail(hook.error());
  if (has_format() && !runbook.empty())
    return invalid("format (--format): it applies only to a URL; omit it for a runbook");
  if (format == MessageFormat::get && heartbeat == 0s)
    return invalid("format (--format): get carries no message; use it with --heartbeat");
  std::vector<Event> events;
  for (const Event event : {Event::failed, Event::problem})
    if (on ? wants(event) : heartbeat == 0s) events.push_back(event);
  if (heartbeat != 0s && !events.empty())
    return invalid("on (--on): a monitor would take events for heartbeats; set a second receiver for them");
  if (heartbeat == 0s && events.empty()) return invalid("on (--on): expected failed, problem or both");
  on = std::move(events);
  if (skips_watched && !wants(Event::failed))
    return invalid("skip_watched (--skip-watched): this receiver gets no failed jobs; omit it");
  return {};
}

const NotifyReceiver* NotifyTable::find(std::string_view name) const {
  const auto found = std::ranges::find(receivers, name, &NotifyReceiver::name);
  return found == receivers.end() ? nullptr : &*found;
}

Result<void> NotifyTable::check_unchanged(const std::string& name, std::string_view if_match) const {
  const NotifyReceiver* const old = find(name);
  return check_match(if_match, old == nullptr ? std::string(absent_digest) : old->digest(),
                     "receiver " + name.substr(0, 64));
}

Result<void> NotifyTable::set(NotifyReceiver to) {
  const NotifyReceiver* const old = find(to.name);
  if (to.keeps_url) {
    if (old == nullptr || old->url.empty())
      return fail(Errc::not_found, "keep_url: " + to.name + " has no stored URL; send one");
    to.url = old->url;
    to.keeps_url = false;
    if (auto valid = to.validate(); !valid) return valid;
  }
  if (old != nullptr && (old->heartbeat > 0s) != (to.heartbeat > 0s))
    return fail(Errc::conflict,
                fmt::format("{} would no longer get {}; choose another name, or remove it first", to.name,
                            to.heartbeat > 0s ? "events" : "its --heartbeat"));
  if (old == nullptr && receivers.size() >= max_receivers)
    return fail(Errc::conflict, fmt::format("there are already {} receivers; remove one", max_receivers));
  std::erase_if(receivers, [&](const NotifyReceiver& each) { return each.name == to.name; });
  receivers.insert(std::ranges::upper_bound(receivers, to.name, {}, &NotifyReceiver::name), to);
  written.push_back("receiver " + to.name);
  if (to.is_extended()) written.push_back("options of receiver " + to.name);
  return {};
}

ClusterTitle NotifyTable::title() const {
  const auto found = titles.find(title_row);
  return found == titles.end() ? ClusterTitle() : found->second;
}

void NotifyTable::set_title(const ClusterTitle& next) {
  if (next.empty())
    titles.erase(title_row);
  else
    titles[title_row] = next;
  written.push_back(std::string("title ") + title_row);
}

std::vector<TableRows> NotifyTable::rows() {
  return {{"receivers", "receiver", &name_member},
          {"extended_receivers", "options of receiver", &name_member},
          {"mutes", "mute", [](const Value& row) { return row["selection"].as_string(); }},
          {.member = "titles", .noun = "title"}};
}

}  // namespace p2p
