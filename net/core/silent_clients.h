// The connections of a loop's servers whose clients have not said anything yet. Such clients may
// wait as long as they like: many keep connections in reserve. Only when there are no descriptors
// left for new connections, those that have been silent for longest have to go.
#pragma once

#include <functional>
#include <list>

#include <coracle/runtime/core/build_mode.h>
#include <coracle/runtime/time.h>

namespace coracle::net {

class SilentClients {
 public:
  // One connection, from its beginning until its client has said something.
  class Place {
   public:
    // `give_up` ends the connection. It is called at most once, and not before `patience` is over.
    //   Borrows    `all` as long as it exists.
    Place(SilentClients& all, Duration patience, std::function<void()> give_up);
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;
    ~Place();

   private:
    friend class SilentClients;

    SilentClients& all_;
    const TimePoint due_;
    std::function<void()> give_up_;
    std::list<Place*>::iterator place_;
  };

  // Ends the connection that has been silent for longest, if the patience with it is over.
  void make_room();

 private:
  std::list<Place*> places_;  // the longest silent first
};

}  // namespace coracle::net
