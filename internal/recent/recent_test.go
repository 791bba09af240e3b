package recent

import "testing"

func TestKeepsOnlyTheLatest(t *testing.T) {
	var results Results[[]int, int]
	calls := 0
	get := func(n, wantCalls int) {
		t.Helper()
		got := results.Get([]int{n}, func(a []int) int { calls++; return 2 * a[0] })
		if got != 2*n || calls != wantCalls {
			t.Fatalf("Get(%d) = %d after %d calls, want %d after %d", n, got, calls, 2*n, wantCalls)
		}
	}
	for n := range limit + 1 {
		get(n, n+1)
	}
	get(1, limit+1)
	get(0, limit+2)
}

func TestComputesWithoutTheLock(t *testing.T) {
	var results Results[int, int]
	double := func(n int) int { return 2 * n }
	if got := results.Get(1, func(n int) int { return results.Get(n+1, double) }); got != 4 {
		t.Errorf("got %d, want 4", got)
	}
}
