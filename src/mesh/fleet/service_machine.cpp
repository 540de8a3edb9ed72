#include "fleet/service_machine.hpp"

#include <algorithm>
#include <tuple>

#include "model/value_text.hpp"

namespace p2p {

const ServiceCopies* deployed_copies(const Availability& now, std::string_view service) {
  auto found = std::ranges::find(now.services, service, &ServiceCopies::service);
  if (found == now.services.end())
    found = std::ranges::find_if(
        now.services, [&](const ServiceCopies& each) { return each.names.contains(std::string(service)); });
  return found == now.services.end() ? nullptr : &*found;
}

Result<std::string> machine_with_service(const Availability& now, const std::string& service,
                                         const std::vector<std::string>& among) {
  const ServiceCopies* const deployed = deployed_copies(now, service);
  if (deployed == nullptr)
    return fail(Errc::not_found, "in (--in): no service " + service + " is deployed",
                Value{{"hint",
                       "list the services with `p2p_admin deploy ls`; for one that was installed by hand, "
                       "select its machine with --node"}});
  std::vector<KnownCopy> copies;
  std::vector<std::string> holders;
  for (const KnownCopy& copy : deployed->copies) {
    holders.push_back(copy.node);
    if (among.empty() || std::ranges::count(among, copy.node) > 0) copies.push_back(copy);
  }
  if (holders.empty())
    return fail(Errc::not_found, "in (--in): no machine has a copy of " + service,
                Value{{"hint", "p2p_admin status"}});
  if (copies.empty())
    return fail(Errc::not_found, "in (--in): none of the selected machines has a copy of " + service,
                Value{{"hint", "choose among " + names_text(holders, 10)}});
  // The lowest wins. A dump of a stateful service's empty folder would look like a success.
  const auto rank = [deployed](const KnownCopy& copy) {
    using enum KnownCopy::State;
    return std::tuple(deployed->is_stateful && !copy.has_data, deployed->is_stateful && !copy.awaits_data,
                      copy.state == off, copy.state == silent || copy.state == unheard, copy.state != ready,
                      !copy.has_data, !copy.serves(), copy.node);
  };
  const KnownCopy& best = *std::ranges::min_element(copies, {}, rank);
  if (!best.awaits_data) return best.node;
  return fail(Errc::conflict, "in (--in): the data of " + service + " is missing on " + best.node,
              Value{{"hint",
                     "`p2p_admin status` says how to restore it; to work on the empty folder, select that "
                     "machine with --node"}});
}

}  // namespace p2p
