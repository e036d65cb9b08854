<script setup lang="ts">
const { data } = await useFetch("/api/lunch");
const msLeft = ref(data.value?.msLeft ?? 0);
const result = ref<{ value: string; yours: boolean }>();

let timer: ReturnType<typeof setInterval> | undefined;
onMounted(() => {
  const endsAt = Date.now() + msLeft.value;
  timer = setInterval(() => (msLeft.value = Math.max(0, endsAt - Date.now())), 250);
});
onUnmounted(() => clearInterval(timer));

async function propose({ target, submitter }: SubmitEvent): Promise<void> {
  const body = new FormData(target as HTMLFormElement, submitter);
  result.value = await $fetch("/api/lunch", { method: "POST", body });
}
</script>

<template>
  <main v-if="data">
    <p>Kitchens: {{ data.kitchens.map(({ instance }) => instance).join(", ") }}</p>
    <p>Seconds until the next choice: <span role="timer">{{ Math.ceil(msLeft / 1000) }}</span></p>
    <form @submit.prevent="propose">
      <button v-for="dish in data.dishes" :key="dish" name="dish" :value="dish">{{ dish }}</button>
    </form>
    <output v-if="result">{{ result.yours ? "You chose" : "The lunch is already" }} {{ result.value }}.</output>
  </main>
</template>
