// The messages about reservations and ready copies: an accepted one is written and read back unchanged, and the writer
// responds to each claim.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "deploy/maintenance/reservations.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const Result<Value> body = json::parse({reinterpret_cast<const char*>(data), size});
  if (!body) return 0;
  (void)read_clearances(*body, {.claims = {{"a"}}});
  if (const Result<ServiceReport> report = ServiceReport::parse(*body)) (void)report->unready_reason();
  const Result<ReservationRequest> request = ReservationRequest::read(*body);
  if (!request) return 0;
  if (ReservationRequest::read(request->to_value()).value().to_value() != request->to_value()) std::abort();
  const Availability copies{{{.service = "shop", .copies = {{"a"}, {"b"}}},
                             {.service = "solo", .copies = {{"a"}}, .is_exclusive = true}},
                            "c"};
  const Clearances decided =
      Reservations().decide("a", *request, copies, Reservations::Authority::writer, {});
  const Clearances read = read_clearances(clearances_value(decided), *request).value();
  for (const MachineClaim& claim : request->claims)
    if (!read.contains(claim.node)) std::abort();
  return 0;
}
