// Reads the operations of ../../porcupine.ts, and prints each path whose history Porcupine does not
// find linearizable.
package main

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type operation struct {
	Path, Kind       string
	Version          int
	CallMs, ReturnMs float64
}

// The state is the version of a znode, or the number of a lock's holders.
var model = porcupine.Model{
	Init: func() interface{} { return 0 },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		number, op := state.(int), input.(operation)
		switch op.Kind {
		case "read":
			return op.Version == number, number
		case "write":
			return op.Version < 0 || op.Version == number+1, number + 1
		case "acquire":
			return number == 0, 1
		case "release":
			return number == 1, 0
		}
		panic(op.Kind)
	},
}

func main() {
	var operations []operation
	if err := json.NewDecoder(os.Stdin).Decode(&operations); err != nil {
		panic(err)
	}
	histories := map[string][]porcupine.Operation{}
	for _, op := range operations {
		timed := porcupine.Operation{Input: op, Call: int64(op.CallMs * 1e3), Return: int64(op.ReturnMs * 1e3)}
		if op.Version < 0 {
			// A write without an answer may take effect at any later time, or after all others.
			timed.Return = math.MaxInt64
		}
		histories[op.Path] = append(histories[op.Path], timed)
	}
	for path, history := range histories {
		if result := porcupine.CheckOperationsTimeout(model, history, 20*time.Second); result != porcupine.Ok {
			fmt.Printf("%s: %s\n", path, result)
		}
	}
}
