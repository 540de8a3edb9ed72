// layout_print: a hash of the sizes and virtual function tables of the SDK's types. The node compares it with
// its own before it calls anything in a service's library, and so detects a library that was built with other
// headers but the same ABI number.
#pragma once

#include <cstddef>
#include <cstdint>

#include <p2p/context.hpp>
#include <p2p/detail/fingerprint.hpp>
#include <p2p/detail/runtime.hpp>
#include <p2p/error.hpp>
#include <p2p/method.hpp>
#include <p2p/stream.hpp>
#include <p2p/task.hpp>
#include <p2p/value.hpp>

namespace p2p::detail {

/// The position of a virtual function in the vtable, as stored in a pointer to it (Itanium C++ ABI).
template <class F>
std::uint64_t place_of(F function) noexcept {
  std::uint64_t place = 0;
  __builtin_memcpy(&place, &function, sizeof place);
  return place;
}

template <class Service>
std::uint64_t layout_print() noexcept {
  Fnv print;
  for (const std::size_t size :
       {sizeof(Value), sizeof(Error), sizeof(Context), sizeof(PromiseBase), sizeof(Promise<Value>),
        sizeof(StreamPromiseBase), sizeof(StreamPromise<Value>), sizeof(Waiting), sizeof(PendingCall),
        sizeof(Resolved), sizeof(MethodOptions), sizeof(Parameter), sizeof(MethodCode), sizeof(MethodInfo),
        sizeof(Service), offsetof(Context, stop), offsetof(MethodInfo, code)})
    print.add(size);
  print.add(place_of(&Service::reserved_4));
  print.add(place_of(&Runtime::start_call));
  print.add(place_of(&Runtime::wait));
  print.add(place_of(&Runtime::wall_time));
  print.add(place_of(&Runtime::note_timer));
  print.add(place_of(&StreamPeer::forget));
  return print.state;
}

}  // namespace p2p::detail
