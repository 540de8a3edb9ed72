// Provided: how a feature reaches an interface that another feature implements.
//
// Features need each other in cycles: jobs report their failures as notifications, and notifications start jobs. The node
// therefore creates all features first, and then connects all interfaces at once. No interface can be called during the
// installation, whatever its order, and every interface can be called afterwards.
//
// Threads:  the main loop.
// Lifetime: a destructor must not call an interface, since its provider may be gone.
#pragma once

#include <cstdio>
#include <cstdlib>

namespace p2p {

template <class Interface>
class Provided {
 public:
  Provided() = default;
  Provided(const Provided&) = delete;
  Provided& operator=(const Provided&) = delete;

  void connect(Interface& provider) { provider_ = &provider; }

  Interface* operator->() const {
    if (provider_ != nullptr) return provider_;
    (void)std::fputs("a feature has called another one during its installation; use `tick` or `loop.post`\n",
                     stderr);
    std::abort();
  }
  Interface& operator*() const { return *operator->(); }

 private:
  Interface* provider_ = nullptr;
};

}  // namespace p2p
